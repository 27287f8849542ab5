// Deletes what a policy no longer needs: old executions, and its queue or all of its records.

import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../../meta/snapshot.ts";
import {
  changesRange,
  comparisonKey,
  copiesRange,
  queueStopKey,
  uploadsRange,
} from "../keys.store.ts";
import { findPolicy } from "../policies/policies.store.ts";
import { followsEvents } from "../policies/policy.core.ts";
import { deletePage } from "../records.store.ts";
import type { PolicyLease } from "../workers/lease.ts";
import { hasEnded, type ReplicationExecution } from "./execution.core.ts";
import { deleteExecution, listExecutions } from "./executions.store.ts";

interface Holder {
  readonly store: Store;
  readonly lease: PolicyLease;
}

/** For each kind of trigger, so that events do not displace the manual executions. */
export const executionsRetained = 50;

export async function sweepExecutions(holder: Holder, policyId: number): Promise<void> {
  const counts = new Map<string, number>();
  const old = (await allOf(holder, policyId)).filter(({ trigger, status }) => {
    const count = (counts.get(trigger) ?? 0) + 1;
    counts.set(trigger, count);
    return count > executionsRetained && hasEnded(status);
  });
  await deleteAll(holder, old);
}

/** Empties the queue, unless the policy follows events again. */
export async function clearQueue({ lease }: Holder, policyId: number): Promise<void> {
  for (let more = true; more; ) {
    more = await lease.write(async (transaction) => {
      const policy = await findPolicy(transaction, policyId);
      if (policy !== null && followsEvents(policy)) return false;
      transaction.delete(comparisonKey(policyId));
      transaction.delete(queueStopKey(policyId));
      return (
        (await deletePage(transaction, changesRange(policyId, "pending"))) ||
        (await deletePage(transaction, changesRange(policyId, "failing")))
      );
    });
  }
}

/** Deletes the remaining records of a deleted policy. */
export async function purgePolicy(holder: Holder, policyId: number): Promise<void> {
  await clearQueue(holder, policyId);
  await deleteAll(holder, await allOf(holder, policyId));
  for (const range of [uploadsRange(policyId), copiesRange(policyId)]) {
    for (let more = true; more; ) more = await holder.lease.write((at) => deletePage(at, range));
  }
}

function allOf({ store }: Holder, policyId: number): Promise<ReplicationExecution[]> {
  return withSnapshot(store, (reader) => listExecutions(reader, policyId, { index: "all" }));
}

async function deleteAll({ lease }: Holder, all: readonly ReplicationExecution[]): Promise<void> {
  for (const execution of all) {
    for (let more = true; more; ) more = await lease.write((at) => deleteExecution(at, execution));
  }
}
