// The bandwidth limit for reads from origins. One limit covers all registries and file sources of
// a node, so they share its budget.

import { type Clock, ok, type Result } from "@sampan/env";
import { RateLimiter } from "@sampan/env/async";
import type { FileSource } from "../files/file-source.ts";
import type { Refusal, Source } from "./source.ts";

export interface OriginLimit {
  registries(source: Source): Source;
  files(source: FileSource): FileSource;
  /** Returns true if the limit has delayed a read in the last second. */
  isThrottled(): boolean;
}

type Read = Result<AsyncIterable<Uint8Array>, Refusal>;

/** `rate` is in bytes per second, or null for no limit. Only content counts, not metadata. */
export function createOriginLimit(clock: Clock, rate: number | null): OriginLimit {
  if (rate === null) {
    return { registries: (source) => source, files: (source) => source, isThrottled: () => false };
  }
  const limiter = new RateLimiter(clock, rate);
  let delayedUntil = Number.NEGATIVE_INFINITY;

  async function* pace(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal) {
    for await (const chunk of chunks) {
      limiter.spend(chunk.length);
      const waitMs = limiter.debtMs();
      if (waitMs > 0) {
        delayedUntil = clock.monotonic() + waitMs;
        await clock.sleep(waitMs, signal);
      }
      yield chunk;
    }
  }
  const limit = (read: Read, signal: AbortSignal): Read => {
    return read.ok ? ok(pace(read.value, signal)) : read;
  };

  return {
    isThrottled: () => clock.monotonic() - delayedUntil < 1_000,
    registries: (source) => ({
      ...source,
      read: async (wanted, range, signal) =>
        limit(await source.read(wanted, range, signal), signal),
    }),
    files: (source) => ({
      stat: (file, signal) => source.stat(file, signal),
      read: async (file, info, range, signal) => {
        return limit(await source.read(file, info, range, signal), signal);
      },
    }),
  };
}
