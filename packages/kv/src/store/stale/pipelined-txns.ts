// What clients have broadcast about their pipelined transactions. Such a transaction may run for
// hours, and its heartbeats raise the min_commit_ts of its primary lock only. Without these bounds,
// its other locks would hold the safe timestamps at its start.

import { BoundedCache } from "@sampan/env/cache";
import { type Lock, latest, resolvedBelow, type Timestamp } from "../../core/index.ts";
import type { TxnStatus } from "../../proto/kvrpcpb.ts";

/** A transaction that is forgotten only holds the safe timestamps until its next broadcast. */
const transactionsMax = 4_096;

export class PipelinedTxns {
  /** By start timestamp: the transaction does not commit before this. */
  readonly #bounds = new BoundedCache<Timestamp, Timestamp>({ max: transactionsMax });

  /** A client broadcasts a min_commit_ts only after its primary lock has it. */
  update(statuses: readonly TxnStatus[]): void {
    for (const { startTs, minCommitTs, commitTs, isCompleted } of statuses) {
      const bound = commitTs === 0n ? minCommitTs : commitTs;
      if (isCompleted) this.#bounds.delete(startTs);
      else this.#bounds.set(startTs, latest(bound, this.#bounds.peek(startTs) ?? 0n));
    }
  }

  /** Like core's `resolvedBelow`. */
  resolvedBelow(lock: Lock): Timestamp {
    const bound = lock.generation === 0n ? undefined : this.#bounds.peek(lock.startTs);
    return latest(resolvedBelow(lock), (bound ?? 0n) - 1n);
  }
}
