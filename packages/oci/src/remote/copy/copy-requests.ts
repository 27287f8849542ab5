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

/** Visits the values concurrently. After a failure it starts no more, and returns the first failure. */
export async function forEachRequest<Value, Failure>(
  { blobsAtOnce, spareRequests }: RequestLimits,
  values: readonly Value[],
  visit: (value: Value) => Promise<Result<unknown, Failure>>,
): Promise<Result<null, Failure>> {
  let borrowed = 0;
  for (; blobsAtOnce + borrowed < values.length && spareRequests?.hasRoom(); borrowed++)
    void spareRequests.acquire();
  let outcome: Result<null, Failure> = ok(null);
  await forEachConcurrently(values, blobsAtOnce + borrowed, async (value) => {
    if (!outcome.ok) return;
    const visited = await visit(value);
    if (!visited.ok && outcome.ok) outcome = visited;
  }).finally(() => spareRequests?.release(borrowed));
  return outcome;
}
