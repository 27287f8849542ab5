// Deletes what a policy no longer needs: old executions, and its queue or all of its records.

import type { Store } from "@sampan/kv/txn";
import { deletePage, withSnapshot } from "../../../base/index.ts";
import { policyCopies } from "../deletion/copies.store.ts";
import { findPolicy } from "../policies/policies.store.ts";
import { followsEvents } from "../policies/policy.core.ts";
import { policyLinks } from "../rules/tables.store.ts";
import { policyOwners } from "../transfer/owners.store.ts";
import { policyUploads } from "../transfer/uploads.store.ts";
import { changeQueues, comparisons, queueStops } from "../workers/changes.store.ts";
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
  for (let more = true; more;) {
    more = await lease.write(async (transaction) => {
      const policy = await findPolicy(transaction, policyId);
      if (policy !== null && followsEvents(policy)) return false;
      comparisons.delete(transaction, { policy: policyId });
      queueStops.delete(transaction, { policy: policyId });
      return (
        (await deletePage(transaction, changeQueues.pending.range({ policy: policyId }))) ||
        (await deletePage(transaction, changeQueues.failing.range({ policy: policyId })))
      );
    });
  }
}

/** Deletes the remaining records of a deleted policy. */
export async function purgePolicy(holder: Holder, policyId: number): Promise<void> {
  await clearQueue(holder, policyId);
  await deleteAll(holder, await allOf(holder, policyId));
  for (const each of [policyUploads, policyCopies, policyOwners, policyLinks]) {
    const range = each.range({ policy: policyId });
    for (let more = true; more;) more = await holder.lease.write((at) => deletePage(at, range));
  }
}

function allOf({ store }: Holder, policyId: number): Promise<ReplicationExecution[]> {
  return withSnapshot(store, (reader) => listExecutions(reader, policyId, { index: "all" }));
}

async function deleteAll({ lease }: Holder, all: readonly ReplicationExecution[]): Promise<void> {
  for (const execution of all) {
    for (let more = true; more;) more = await lease.write((at) => deleteExecution(at, execution));
  }
}
