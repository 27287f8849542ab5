// Waits for a registry that responds with 202 until it has made a delta, or rebuilt a blob from one.

import { deltaBytesMax } from "@sampan/delta/choice";
import { err, ok, type Result } from "@sampan/env";
import type { RemoteBlob } from "../distribution/blobs.ts";
import { statedLength } from "../distribution/web-pages.ts";
import type { HttpResponse } from "../http-client.ts";

export interface RemoteDelta extends RemoteBlob {
  discard(): void;
}

export interface Polling {
  /** The limit for all requests together. */
  readonly waitMs: number;
  readonly requestWaitMsMax: number;
  /** Sends a request that the registry may hold for `waitMs`. */
  ask(waitMs: number): Promise<Result<HttpResponse, { readonly message: string }>>;
}

/**
 * Returns the first response that is not a 202, or the reason why there is none. Each request counts for
 * its whole wait, so a registry that responds at once gets no more requests than any other.
 */
export async function poll(polling: Polling): Promise<Result<HttpResponse, string>> {
  const { requestWaitMsMax, ask } = polling;
  const waitMs = Math.max(0, Math.floor(polling.waitMs));
  let leftMs = waitMs;
  do {
    const answer = await ask(Math.min(leftMs, requestWaitMsMax));
    if (!answer.ok) return err(answer.error.message);
    if (answer.value.status !== 202) return answer;
    answer.value.discard();
    leftMs -= requestWaitMsMax;
  } while (leftMs > 0);
  return err(`the delta was not ready within ${waitMs} ms`);
}

/** Returns the delta of a blob that has `size` bytes, or the reason why there is none. */
export async function pollDelta(
  size: number,
  polling: Polling,
): Promise<Result<RemoteDelta, string>> {
  const answer = await poll(polling);
  if (!answer.ok) return answer;
  const response = answer.value;
  const bytes = statedLength(response) ?? 0;
  if (response.status === 200 && bytes > 0 && bytes <= deltaBytesMax(size))
    return ok({ bytes, stream: response.stream(), discard: () => response.discard() });
  response.discard();
  return err(`the response is no usable delta: status ${response.status}, ${bytes} bytes`);
}
