// Streams an object. If the connection breaks, ends early or stalls, the rest is requested
// with a range, so that a large pull does not restart.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import type { ObjectContent, Objects } from "@sampan/oci/objects";
import type { BlobStream } from "../blobs.ts";

/** The limit on consecutive failures without a byte of progress. */
const breaksMax = 5;
const backoff = { firstMs: 100, maxMs: 1_600 };

export interface ObjectRange {
  readonly key: string;
  readonly start: number;
  readonly end: number;
}

/**
 * Resolves once the service has responded, so that a missing object is detected before any bytes are
 * promised.
 */
export async function openObject(
  env: Env,
  objects: Objects,
  range: ObjectRange,
): Promise<BlobStream> {
  if (range.start === range.end) return noBytes();
  const first = await objects.get(range.key, range);
  return Object.assign(read(env, { objects, range, first }), { hasOwnChunks: true });
}

async function* noBytes(): AsyncGenerator<Uint8Array> {}

interface Reading {
  readonly objects: Objects;
  readonly range: ObjectRange;
  readonly first: ObjectContent;
}

async function* read(env: Env, { objects, range, first }: Reading): AsyncGenerator<Uint8Array> {
  const { key, end } = range;
  let at = range.start;
  let content: ObjectContent | null = first;
  for (let breaks = 0; at < end; breaks += 1) {
    let failure: unknown = null;
    try {
      content ??= await objects.get(key, { start: at, end });
      for await (const bytes of checked(objects, content, end - at)) {
        at += bytes.byteLength;
        breaks = 0;
        yield bytes;
      }
    } catch (error) {
      if (errorCode(error) === "not-found" || errorCode(error) === "corrupt") throw error;
      failure = error;
    }
    content = null;
    if (at === end) return;
    if (breaks === breaksMax) throw broken(objects, end - at, failure);
    env.log.debug(`the ${objects.service} response was interrupted`, { key, left: end - at });
    await env.clock.sleep(backoffMs(backoff, breaks));
  }
}

/** Throws `corrupt` if the response announces or delivers more bytes than were requested. */
async function* checked(
  { service }: Objects,
  content: ObjectContent,
  wanted: number,
): AsyncGenerator<Uint8Array> {
  let left = wanted;
  for await (const bytes of content.body) {
    if (content.bytes !== null && content.bytes > wanted) {
      throw new IoError(
        "corrupt",
        `${service} returned ${content.bytes} bytes, but ${wanted} were requested`,
      );
    }
    if (bytes.byteLength > left)
      throw new IoError("corrupt", `the ${service} response is longer than its Content-Length`);
    left -= bytes.byteLength;
    yield bytes;
  }
}

function broken({ service }: Objects, left: number, cause: unknown): IoError {
  const why = cause === null ? "its responses ended early" : errorMessage(cause);
  const code = errorCode(cause) === "unavailable" ? "unavailable" : "io";
  return new IoError(code, `cannot read the last ${left} bytes from ${service}: ${why}`, cause);
}
