// Checks snapshot reads of a bank against its history: a read at a timestamp must show exactly the
// transfers that committed at or before it. Accounts start at 0 and may be overdrawn.

import type { Timestamp } from "@sampan/kv/txn";

export interface CommittedTransfer {
  readonly from: number;
  readonly to: number;
  readonly amount: number;
  readonly commitTs: Timestamp;
}

export interface StaleRead {
  readonly by: string;
  readonly readTs: Timestamp;
  /** By account number. */
  readonly balances: readonly number[];
}

/** Returns the violations. */
export function checkStaleReads(
  history: readonly CommittedTransfer[],
  reads: readonly StaleRead[],
): readonly string[] {
  return reads.flatMap(({ balances, by, readTs }) => {
    const expected = balances.map(() => 0);
    for (const { amount, commitTs, from, to } of history) {
      if (commitTs > readTs) continue;
      expected[from] = (expected[from] ?? 0) - amount;
      expected[to] = (expected[to] ?? 0) + amount;
    }
    if (expected.join() === balances.join()) return [];
    return [`${by} saw ${balances.join()} at ${readTs}, but the history has ${expected.join()}`];
  });
}
