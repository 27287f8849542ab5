// Caches the total storage usage. Summing takes time proportional to the number of blobs, so it uses a small
// share of one core at most, and a request waits only for a quick sum.

import { type Env, errorMessage } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";

export interface Total {
  /** The size of all distinct blobs. */
  readonly bytes: number;
  /** How long ago the sum began. It is 0 if the caller has waited for it. */
  readonly ageMs: number;
}

export interface StorageTotal {
  read(): Promise<Total>;
}

interface Sum {
  readonly bytes: number;
  readonly startedMs: number;
  readonly tookMs: number;
}

/** A total is reused until this many times its computation time have passed. */
const freshTimes = 50;
const waitMsMax = 1_000;

export function createStorageTotal(env: Env, sumBytes: () => Promise<number>): StorageTotal {
  const { clock } = env;
  let known: Sum | null = null;
  let summing: Promise<Sum> | null = null;

  const sum = async (): Promise<Sum> => {
    const startedMs = clock.monotonic();
    const bytes = await sumBytes();
    known = { bytes, startedMs, tookMs: clock.monotonic() - startedMs };
    return known;
  };
  const sumOnce = (): Promise<Sum> => {
    summing ??= sum().finally(() => {
      summing = null;
    });
    return summing;
  };
  const renew = async (last: Sum): Promise<Sum> => {
    if (clock.monotonic() - last.startedMs < last.tookMs * freshTimes) return last;
    const next = sumOnce().catch((error: unknown) => {
      env.log.warn("cannot compute the total storage usage", { error: errorMessage(error) });
      return last;
    });
    return last.tookMs > waitMsMax ? last : ((await waitAtMost(env, waitMsMax, next)) ?? last);
  };

  return {
    async read() {
      const requestedMs = clock.monotonic();
      const { bytes, startedMs } = await (known === null ? sumOnce() : renew(known));
      return { bytes, ageMs: startedMs < requestedMs ? clock.monotonic() - startedMs : 0 };
    },
  };
}
