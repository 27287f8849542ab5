// Limits the concurrency of a copy's short requests, whose time is latency and not bandwidth.

import { ok, type Result } from "@sampan/env";
import { forEachConcurrently, Semaphore } from "@sampan/env/async";

export interface RequestLimits {
  /** The number of concurrent blob transfers. Each uses a few hundred KiB of memory. */
  readonly blobsAtOnce: number;
  /**
   * Permits for further requests for manifests and small blobs. Copies that share connections must share
   * these too. A copy takes those that are free, and never waits for one.
   */
  readonly spareRequests?: Semaphore | undefined;
}

/** A client needs this many connections in addition to those for `blobsAtOnce`. */
export const spareRequestsMax = 16;

export function createSpareRequests(): Semaphore {
  return new Semaphore(spareRequestsMax);
}

/**
 * Visits the values concurrently. After a failure it starts no more, and returns the first failure. Long
 * visits go first and never hold a spare permit, which is returned as soon as no short visit is left for it.
 */
export async function forEachRequest<Value, Failure>(
  { blobsAtOnce, spareRequests }: RequestLimits,
  values: readonly Value[],
  visit: (value: Value) => Promise<Result<unknown, Failure>>,
  isLong: (value: Value) => boolean = () => false,
): Promise<Result<null, Failure>> {
  const { long = [], short = [] } = Object.groupBy(values, (value) =>
    isLong(value) ? "long" : "short",
  );
  const [longLeft, shortLeft] = [long.values(), short.values()];
  let outcome: Result<null, Failure> = ok(null);
  let hasThrown = false;
  const drain = async (left: Iterable<Value>): Promise<void> => {
    for (const value of left) {
      if (!outcome.ok || hasThrown) return;
      try {
        const visited = await visit(value);
        if (!visited.ok && outcome.ok) outcome = visited;
      } catch (error) {
        hasThrown = true;
        throw error;
      }
    }
  };
  const own = async (): Promise<void> => {
    if (long.length > 0) await drain(longLeft);
    await drain(shortLeft);
  };
  const borrowed = (): Promise<void> => drain(shortLeft).finally(() => spareRequests?.release());
  const workers = Array.from({ length: Math.min(blobsAtOnce, values.length) }, () => own);
  const workersMax = Math.min(blobsAtOnce, long.length) + short.length;
  while (workers.length < workersMax && spareRequests?.hasRoom()) {
    void spareRequests.acquire();
    workers.push(borrowed);
  }
  await forEachConcurrently(workers, workers.length, (work) => work());
  return outcome;
}
