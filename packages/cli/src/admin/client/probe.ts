// Sends the requests of the client's own checks. None of them carries the user's credentials.

import { err, ok, type Result } from "@sampan/env";
import { readResponse } from "./server-client.ts";
import { type ApiResponse, createTransport } from "./transport.ts";

/** `/readyz` takes 3 s to report a store that hangs. */
export const probeTimeoutMs = 4_000;
/** A proxy that accepts the size and buffers the body never responds. */
const sizeTimeoutMs = 1_500;
const wholeBodyBytesMax = 2 * 1024 * 1024;
/** No upload has this ID, so the registry stores nothing, even if authentication is off. */
const noUpload = "/v2/sampan-doctor/probe/blobs/uploads/00000000-0000-0000-0000-000000000000";

/** The error is the reason why no response arrived. */
export type Probed = Result<ApiResponse, unknown>;
export type Probe = (url: string, bearer?: string) => Promise<Probed>;

/** All requests of the returned function share one deadline. */
export function startProbing(): Probe {
  const signal = AbortSignal.timeout(probeTimeoutMs);
  const send = createTransport(2 * probeTimeoutMs);
  return async (url, bearer) => {
    const headers = bearer === undefined ? {} : { authorization: `Bearer ${bearer}` };
    try {
      return ok(await readResponse(await send(url, { method: "GET", headers, signal })));
    } catch (error) {
      return err(signal.aborted ? new Error(`timed out after ${probeTimeoutMs / 1_000} s`) : error);
    }
  };
}

/** Returns true if an upload gets 413. A large one is only announced, in `Content-Length`. */
export async function rejectsUpload(url: string, bytes: number): Promise<boolean> {
  const stop = new AbortController();
  const stopped = new Promise((resolve) => stop.signal.addEventListener("abort", resolve));
  let timer = setTimeout(() => stop.abort(), probeTimeoutMs);
  async function* open(): AsyncGenerator<Uint8Array> {
    // On a busy machine, loading the HTTP client can take longer than the wait for a response.
    clearTimeout(timer);
    timer = setTimeout(() => stop.abort(), sizeTimeoutMs);
    const isWhole = bytes <= wholeBodyBytesMax;
    yield new Uint8Array(isWhole ? bytes : 1);
    if (!isWhole) await stopped;
  }
  try {
    const response = await createTransport(probeTimeoutMs)(`${url}${noUpload}`, {
      method: "PATCH",
      headers: { "content-type": "application/octet-stream" },
      rawBody: { bytes, open },
      signal: stop.signal,
    });
    response.discard();
    return response.status === 413;
  } catch {
    return false;
  } finally {
    clearTimeout(timer);
    stop.abort();
  }
}

/** Returns a field of a JSON response with status 200, or else undefined. */
export function fieldOf(probed: Probed, name: string): unknown {
  if (!probed.ok || probed.value.status !== 200) return undefined;
  return (probed.value.body as Record<string, unknown> | null)?.[name];
}
