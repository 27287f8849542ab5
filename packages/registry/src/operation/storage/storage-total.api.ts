// Caches the total storage usage. Summing takes time proportional to the number of blobs, so a
// stale total is returned and refreshed in the background, using a small share of one core at most.

import { type Env, errorMessage } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { sumBlobBytes } from "../../content/index.ts";

export interface StorageTotal {
  /** Returns the total size of all distinct blobs, possibly a little out of date. */
  bytes(): Promise<number>;
}

/** A total is fresh for this long, or for `freshTimes` its computation time if that is longer. */
const freshMsMin = 5_000;
const freshTimes = 50;

export function createStorageTotal(env: Env, store: Store): StorageTotal {
  let known: { readonly bytes: number; readonly untilMs: number } | null = null;
  let summing: Promise<number> | null = null;

  const sum = async (): Promise<number> => {
    const startedMs = env.clock.monotonic();
    const bytes = await sumBlobBytes(env, store);
    const nowMs = env.clock.monotonic();
    const freshMs = Math.max(freshMsMin, (nowMs - startedMs) * freshTimes);
    known = { bytes, untilMs: nowMs + freshMs };
    return bytes;
  };
  const sumOnce = (): Promise<number> => {
    summing ??= sum().finally(() => {
      summing = null;
    });
    return summing;
  };
  const sumInBackground = (): void => {
    sumOnce().catch((error: unknown) =>
      env.log.warn("cannot compute the total storage usage", { error: errorMessage(error) }),
    );
  };

  return {
    bytes: async () => {
      if (known === null) return sumOnce();
      if (env.clock.monotonic() > known.untilMs) sumInBackground();
      return known.bytes;
    },
  };
}
