// Begins a replay with each epoch, and records its progress.

import { IoError } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Epoch,
  epochRecord,
  eventSkips,
  outboxRows,
  readEpoch,
  readHead,
} from "../../base/index.ts";
import { type Comparison, type Cut, comparisons, hasPurgesLeft } from "../../content/index.ts";
import { journalState } from "../journal/tables.store.ts";
import { commit } from "../target.store.ts";
import { comparisonLeases } from "./tables.store.ts";

/** The push of a further event counts as new, so its image stays. */
const unsequencedMax = 1_000;

/**
 * Runs in the transaction that begins the epoch `next`. It runs for every epoch, because the registry
 * that can prove a loss may not be the one that begins it.
 */
export async function beginComparison(transaction: Transaction, next: Epoch): Promise<void> {
  const [before, journal, ending] = await Promise.all([
    comparisons.get(transaction, null),
    journalState.get(transaction, null),
    readEpoch(transaction),
  ]);
  // The journal of a store that has written none may be newer than the store, or another installation's.
  if (journal === null && before === null && next.loss === null) return;
  // The earlier cut has purges left, or the journal has not moved since. With a new one, the pushes in
  // between would look older than those purges.
  const isUnfinished: boolean = hasPurgesLeft(before);
  const keepsCut = before !== null && (isUnfinished || journal?.epoch !== ending.id);
  const cut = keepsCut
    ? before.cut
    : {
        branch: journal?.timeline ?? "",
        run: journal?.lastRun ?? 0,
        ...(await readLogEnd(transaction)),
      };
  const unlisted = before?.phase === "finding" ? before : null;
  // A loss that was accepted before any registry had noticed it has ended its epoch.
  const isUnnoticed = ending.isOver === true && ending.hasAcceptedLoss === true;
  comparisons.put(transaction, null, {
    epoch: next.id,
    cut,
    phase: "finding",
    after: "",
    seq: cut.seq,
    beganMs: next.keepsBeforeMs,
    followsLoss: isUnnoticed || (unlisted !== null && hasLostChanges(unlisted, ending)),
    pullsResumed: unlisted?.pullsResumed === true,
  });
  // Its holder is of the old epoch, and can no longer write.
  comparisonLeases.delete(transaction, null);
}

async function readLogEnd(reader: Reader): Promise<Pick<Cut, "seq" | "unsequencedMs">> {
  const [head, skipped, rows] = await Promise.all([
    readHead(reader),
    eventSkips.readable.get(reader, null),
    outboxRows.readable.scan(reader, outboxRows.range(), { limit: unsequencedMax }),
  ]);
  // The same transaction may already have skipped the numbers of the lost events.
  const skip = skipped?.skips.at(-1);
  const seq = skip?.last === head.seq ? skip.after : head.seq;
  const pushes = rows.filter(({ value }) => value.type === "artifact.pushed");
  return { seq, unsequencedMs: pushes.map(({ value }) => value.occurredMs) };
}

const hasLostChanges = ({ followsLoss }: Comparison, { loss, hasAcceptedLoss }: Epoch): boolean =>
  loss !== null || hasAcceptedLoss === true || followsLoss === true;

/**
 * Returns true if older manifests are refused until the listing has passed them. A failover that is not known
 * to have lost a change must not depend on the journal's files.
 */
export function refusesPulls(comparison: Comparison | null, epoch: Epoch): boolean {
  if (comparison?.phase !== "finding" || comparison.pullsResumed === true) return false;
  return hasLostChanges(comparison, epoch);
}

/** Returns true if older manifests are refused because this process cannot tell whether commits are lost. */
export function awaitsCheck(uncheckedMs: number | null, epoch: Epoch): boolean {
  return uncheckedMs !== null && uncheckedMs > (epoch.pullsResumedMs ?? 0);
}

/** Returns false if this process refused no pulls. Those that await the counter files resume in any case. */
export async function resumePulls(
  transaction: Transaction,
  { nowMs, uncheckedMs }: { readonly nowMs: number; readonly uncheckedMs: number | null },
): Promise<boolean> {
  const comparison = await comparisons.get(transaction, null);
  const epoch = await readEpoch(transaction);
  epochRecord.put(transaction, null, { ...epoch, pullsResumedMs: nowMs });
  if (comparison === null || !refusesPulls(comparison, epoch))
    return awaitsCheck(uncheckedMs, epoch);
  comparisons.put(transaction, null, { ...comparison, pullsResumed: true });
  return true;
}

/** Commits the writes of `body`, or throws if another registry has moved on to another epoch or phase. */
export function whileUnchanged<T>(
  store: Store,
  from: Comparison,
  body: (transaction: Transaction, stored: Comparison) => Promise<T>,
): Promise<T> {
  return commit(store, "record the replay of the journal", async (transaction) => {
    const stored = await comparisons.get(transaction, null);
    if (stored?.epoch !== from.epoch || stored.phase !== from.phase)
      throw new IoError("unavailable", "another registry has continued the replay of the journal");
    // This write conflicts with one that begins the next epoch or phase.
    comparisons.put(transaction, null, stored);
    return body(transaction, stored);
  });
}

/** Like `whileUnchanged`, and adds the result of `change` to the record. */
export function advance(
  store: Store,
  from: Comparison,
  change: (transaction: Transaction) => Promise<Partial<Comparison>>,
): Promise<Comparison> {
  return whileUnchanged(store, from, async (transaction, stored) => {
    const next = { ...stored, ...(await change(transaction)) };
    comparisons.put(transaction, null, next);
    return next;
  });
}
