// The durable queue of an event-based policy: one record for each tag or digest that has changed
// and is not replicated yet. A record names no content. The worker copies the current state of the
// reference, and deletes the record afterwards unless a newer change has touched it.

import { isDueAt } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  json,
  type KeyFormat,
  type Repair,
  repository,
  table,
  text,
  u8,
  u32,
} from "../../../base/index.ts";
import { policyPart } from "../keys.store.ts";

export interface NewChange {
  readonly repository: RepositoryName;
  /** A tag or a digest. */
  readonly reference: string;
  /** Wall clock time of the latest change, milliseconds since the epoch. */
  readonly changedMs: number;
  /** Set by a comparison, whose `changedMs` does not show the order of the pushes. */
  readonly pushedMs?: number;
  /** The artifact that the reference pointed to when it was last deleted, if that is known. */
  readonly deleted?: {
    readonly digest: Digest;
    readonly tags: readonly string[];
    /** It was an eStargz copy, which the tag filter does not apply to. */
    readonly isCopy?: boolean;
  };
  /** The digest of a tagged push. It matters only if the tag moves on before it is copied. */
  readonly isImplied?: boolean;
  /** Only a label or an eStargz copy of the artifact has changed. */
  readonly isIndirect?: boolean;
  /** See `Comparison`. */
  readonly onlyAdds?: boolean | undefined;
}

export interface Change extends NewChange {
  /** The time of the oldest change that the record stands for. */
  readonly sinceMs: number;
  /** The start timestamp of the transaction that last queued it. */
  readonly stamp: string;
  readonly failure: ChangeFailure | null;
}

export interface ChangeFailure {
  readonly message: string;
  readonly attempts: number;
  /** Wall clock; null if the execution was stopped. */
  readonly retryAtMs: number | null;
  /** The policy could only add at the time, so the change is due as soon as that ends. */
  readonly wasHeld?: true;
}

/** A tag or a digest, after a byte that makes tags sort first. */
const reference: KeyFormat<string> = {
  encode: (name) => u8.encode(name.includes(":") ? 2 : 1) + text.encode(name),
  decode(key) {
    key.u8();
    return key.text();
  },
};

export const pendingChanges = table({
  ...policyPart(3, { repository, reference }),
  value: json<Change>(),
  name: "the queued replication of",
  repair: compareInstead,
});

export const failingChanges = table({
  ...policyPart(4, { repository, reference }),
  value: json<Change>(),
  name: "the failed replication of",
  repair: compareInstead,
});

export const changeQueues = { pending: pendingChanges, failing: failingChanges };
export type Queue = keyof typeof changeQueues;

/** It is unknown what the record allowed, so the comparison neither deletes nor overwrites. */
async function compareInstead(
  { transaction, nowMs }: Repair,
  { policy }: { readonly policy: number },
): Promise<null> {
  await queueComparison(transaction, policy, { nowMs, withDeletions: false, onlyAdds: true });
  return null;
}

/** Makes the policy's worker stop the changes that were queued until then, and delete this record. */
export interface QueueStop {
  readonly atMs: number;
}

export const queueStops = table({
  ...policyPart(9, {}),
  value: json<QueueStop>(),
  name: ({ policy }) => `the stop of the queue of replication policy ${policy}`,
  repair: ({ nowMs }) => ({ atMs: nowMs }),
});

/** Queues the changes, oldest first. A reference that has failed before is tried again at once. */
export async function queueChanges(
  transaction: Transaction,
  policyId: number,
  changes: readonly NewChange[],
): Promise<void> {
  if (changes.length === 0) return;
  const stamp = String(transaction.startTs);
  for (const change of changes) {
    const id = { ...change, policy: policyId };
    const [pending, failing] = await Promise.all([
      pendingChanges.get(transaction, id),
      failingChanges.get(transaction, id),
    ]);
    const before = pending ?? failing;
    if (change.onlyAdds && before !== null) continue;
    if (failing !== null) failingChanges.delete(transaction, id);
    const sinceMs = before?.sinceMs ?? change.changedMs;
    const deleted = change.deleted ?? before?.deleted;
    pendingChanges.put(transaction, id, {
      ...change,
      ...(deleted && { deleted }),
      sinceMs,
      stamp,
      failure: null,
    });
  }
  signalWork(transaction, policyId);
}

/**
 * Deletes the record, or moves it to the failing ones. Does nothing if the reference has changed
 * again since `change` was read.
 */
export async function settleChange(
  transaction: Transaction,
  policyId: number,
  settled: { readonly change: Change; readonly failure: ChangeFailure | null },
): Promise<void> {
  const { change, failure } = settled;
  const queue = change.failure === null ? pendingChanges : failingChanges;
  const id = { ...change, policy: policyId };
  const found = await queue.get(transaction, id);
  if (found === null) return;
  if (found.stamp !== change.stamp) {
    // Everything before the newer change has arrived, so a busy tag does not appear to lag.
    if (failure === null) queue.put(transaction, id, { ...found, sinceMs: found.changedMs });
    return;
  }
  queue.delete(transaction, id);
  if (failure === null) return;
  failingChanges.put(transaction, id, { ...change, failure });
}

export interface Comparison {
  readonly sinceMs: number;
  /** Events were lost, so the deleted tags are queued too. */
  readonly withDeletions: boolean;
  /** Commits were lost, so a tag that differs at the destination may be the only copy of a later push. */
  readonly onlyAdds?: boolean;
  readonly stamp: string;
}

export const comparisons = table({
  ...policyPart(2, {}),
  value: json<Comparison>(),
  name: ({ policy }) => `the queued comparison of replication policy ${policy}`,
  repair({ transaction, nowMs }, { policy }) {
    signalWork(transaction, policy);
    return {
      sinceMs: nowMs,
      withDeletions: false,
      onlyAdds: true,
      stamp: String(transaction.startTs),
    };
  },
});

/** Makes the worker queue every reference that the policy selects. */
export async function queueComparison(
  transaction: Transaction,
  policyId: number,
  {
    nowMs,
    withDeletions,
    onlyAdds = false,
  }: Pick<Comparison, "withDeletions" | "onlyAdds"> & { readonly nowMs: number },
): Promise<void> {
  const before = await comparisons.get(transaction, { policy: policyId });
  const comparison: Comparison = {
    sinceMs: before?.sinceMs ?? nowMs,
    withDeletions: withDeletions || before?.withDeletions === true,
    onlyAdds: onlyAdds && (before === null || before.onlyAdds === true),
    stamp: String(transaction.startTs),
  };
  comparisons.put(transaction, { policy: policyId }, comparison);
  signalWork(transaction, policyId);
}

/** Exists while a policy has work. These records are all that an idle process polls. */
export interface Activity {
  readonly policyId: number;
  /** Wall clock; 0 for at once. */
  readonly dueMs: number;
  readonly stamp: string;
  /** Work may be waiting for the hold with this `scopeKey`. It is due when the hold changes. */
  readonly heldBy?: string;
}

export const policyActivities = table({
  prefix: ["replication", 2],
  key: u32,
  value: json<Activity>(),
  name: "the pending work of replication policy",
  repair: ({ transaction }, policyId) => ({
    policyId,
    dueMs: 0,
    stamp: String(transaction.startTs),
  }),
});

/**
 * Call it in every transaction that gives a policy's worker something to do. It conflicts with the
 * transaction in which the worker goes idle, so no work is overlooked.
 */
export function signalWork(transaction: Transaction, policyId: number, dueMs = 0): void {
  const activity: Activity = { policyId, dueMs, stamp: String(transaction.startTs) };
  policyActivities.put(transaction, policyId, activity);
}

/** Replaces `signalWork` in the transaction in which a worker goes idle during the hold. */
export function signalHeldWork(
  transaction: Transaction,
  policyId: number,
  wait: { readonly dueMs: number; readonly heldBy: string },
): void {
  policyActivities.put(transaction, policyId, {
    policyId,
    stamp: String(transaction.startTs),
    ...wait,
  });
}

export const retryWaitMsMax = 3_600_000;

/** Infinity stands for no retry. */
export function isRetryDueAt(retryAtMs: number, nowMs: number): boolean {
  return Number.isFinite(retryAtMs) && isDueAt(retryAtMs, retryWaitMsMax, nowMs);
}
