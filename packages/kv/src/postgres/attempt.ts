// One attempt of a transaction: it runs `fn` on a view and commits the buffered writes.

import type { Clock } from "@sampan/env";
import {
  OpenTransaction,
  type Start,
  type StoredView,
  transactionTooOld,
} from "../txn/open-transaction.ts";
import {
  type Key,
  type Outcome,
  type Timestamp,
  type Transaction,
  transactionAgeMsMax,
} from "../txn/txn.ts";
import type { Commit } from "./commits.ts";
import { type HeldLocks, type HotLocks, pollMs } from "./hot-locks.ts";
import type { Reads } from "./reads.ts";
import type { Timestamps } from "./timestamps.ts";
import { transactionView } from "./views.ts";

export interface AttemptDeps {
  readonly clock: Clock;
  readonly timestamps: Timestamps;
  readonly reads: Reads;
  readonly hotLocks: HotLocks;
  readonly commit: Commit;
}

/** The attempt wrote nothing, and `fn` must run again. */
export interface Conflict {
  readonly type: "conflict";
  readonly key: Key | null;
}

export async function attempt<T>(
  { clock, timestamps, reads, hotLocks, commit }: AttemptDeps,
  fn: (transaction: Transaction) => Promise<T>,
): Promise<Outcome<T> | Conflict> {
  const startAt = (readTs: Timestamp): Start<StoredView> => ({
    view: transactionView({ reads, timestamps }, readTs),
    expiresMs: clock.monotonic() + transactionAgeMsMax,
  });
  const beginTs = await timestamps.unique();
  const locks: { held: HeldLocks | null; isFreed: boolean } = { held: null, isFreed: false };
  const transaction = new OpenTransaction({
    clock,
    start: startAt(beginTs),
    async waitInLine(keys, goOn) {
      const held = await hotLocks.take(beginTs, keys);
      try {
        const readTs = held.startTs ?? (await timestamps.unique());
        goOn(() => startAt(readTs));
        locks.held = held;
      } catch (error) {
        await held.release(false);
        throw error;
      }
    },
  });
  try {
    const value = await transaction.run(fn);
    const { writes, start } = transaction;
    if (writes.count === 0) return { type: "committed", value, commitTs: null };
    const lockOwner = locks.held === null ? null : beginTs;
    transaction.checkAge();
    for (let polls = 0; ; polls++) {
      const result = await commit({ readTs: start.view.readTs, writes, lockOwner });
      if (result.type === "undetermined") return result;
      locks.isFreed = true;
      if (result.type === "committed") return { ...result, value };
      if (result.type === "too-old") throw transactionTooOld();
      // A holder never waits for another one, which may be waiting for it.
      const mayWait = result.type === "locked" && lockOwner === null;
      if (mayWait) await clock.sleep(pollMs(polls));
      if (!mayWait || clock.monotonic() > start.expiresMs) {
        return { type: "conflict", key: result.key };
      }
    }
  } finally {
    await locks.held?.release(locks.isFreed);
  }
}
