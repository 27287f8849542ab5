// The parts of requests that do not depend on the service.

import { errorCode, IoError } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import type { ChunkedBody, ObjectBody, ObjectKeys, Objects } from "./objects.ts";

/** A body is written in chunks of at most this size; each chunk that leaves resets the idle timer. */
const chunkBytes = 256 * 1024;
const deletionsAtOnce = 32;
/** A listing fails after this many empty pages in a row. */
const emptyPagesMax = 100_000;
/** A cycle of up to this many pages is detected. */
const rememberedPagesMax = 1_000;

export function chunked(body: ObjectBody): ChunkedBody {
  if (!(body instanceof Uint8Array)) return body;
  return {
    byteLength: body.byteLength,
    *chunks() {
      for (let start = 0; start < body.byteLength; start += chunkBytes) {
        yield body.subarray(start, start + chunkBytes);
      }
    },
  };
}

/** Implements `deleteAll` with a request for each key. */
export async function deleteEach(objects: Objects, keys: readonly string[]): Promise<void> {
  const failures: unknown[] = [];
  await forEachConcurrently(keys, deletionsAtOnce, async (key) => {
    if (failures.some((failure) => errorCode(failure) === "unavailable")) return;
    await objects.delete(key).catch((error: unknown) => failures.push(error));
  });
  if (failures.length > 0) throw failures[0];
}

/** Returns the first `limit` keys, and fewer only if there are no more. */
export async function firstKeys(
  pages: AsyncIterable<ObjectKeys>,
  limit: number,
): Promise<ObjectKeys> {
  const keys: string[] = [];
  for await (const page of pages) {
    keys.push(...page.keys);
    if (keys.length < limit) continue;
    return { keys: keys.slice(0, limit), more: page.more || keys.length > limit };
  }
  return { keys, more: false };
}

/** The returned function throws if the listing would never end. */
export function createProgressCheck(
  service: Objects["service"],
): (position: string, entries: number) => void {
  const seen = new Set<string>();
  let emptyPages = 0;
  return (position, entries) => {
    if (seen.has(position)) throw incompleteListing(service, "the service repeats a page");
    if (seen.size === rememberedPagesMax) seen.clear();
    seen.add(position);
    emptyPages = entries === 0 ? emptyPages + 1 : 0;
    if (emptyPages > emptyPagesMax) {
      throw incompleteListing(service, `over ${emptyPagesMax} pages are empty`);
    }
  };
}

export function incompleteListing(service: Objects["service"], cause: string): IoError {
  return new IoError("io", `cannot complete an ${service} listing: ${cause}`);
}
