// Creates, changes and deletes policies. A policy's schedule or event cursor is written in the same
// transaction as the policy.

import { err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  checkCron,
  createCursor,
  createOutbox,
  cursors,
  deleteSchedule,
  idSequences,
  lineUpForNumber,
  nextNumber,
  runTransaction,
  takeId,
  writeSchedule,
} from "../../../base/index.ts";
import { holdRemoteRegistry } from "../../registries/remote-registries.store.ts";
import { listExecutions } from "../executions/executions.store.ts";
import type { Outcome, ReplicationFailure } from "../replication.ts";
import { queueComparison, signalWork } from "../workers/changes.store.ts";
import {
  cursorName,
  findPolicy,
  listPolicies,
  replicationJob,
  replicationPolicies,
} from "./policies.store.ts";
import { followsEvents, type Policy, type PolicyFields } from "./policy.core.ts";

const policySequence = idSequences["replication policy"];
const policiesMax = 1_000;

export function unknownPolicy(id: number): Result<never, ReplicationFailure> {
  return err({ code: "policy-unknown", message: `replication policy ${id} not found` });
}

export function createPolicy(store: Store, fields: PolicyFields, by: Actor): Outcome<Policy> {
  return runTransaction<Policy, ReplicationFailure>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, policySequence, attempt);
    const others = await listPolicies(transaction, { skipsDamaged: true });
    const own = others.find(({ changeTs }) => attempt.isOurs(BigInt(changeTs)));
    if (own !== undefined) return ok(own);
    if (others.length >= policiesMax) {
      const message = `there can be at most ${policiesMax} replication policies`;
      return err({ code: "policy-invalid", message });
    }
    const failure = await check(transaction, fields, { others, nowMs: by.nowMs });
    if (failure !== null) return err(failure);
    const policy: Policy = {
      ...fields,
      id: await takeId(transaction, "replication policy", { ...by, name: fields.name }),
      creator: by.actor,
      createdMs: by.nowMs,
      updatedMs: by.nowMs,
      changeTs: String(transaction.startTs),
      hasCopyRecords: true,
    };
    await save(transaction, policy);
    addEvent(transaction, by, { operation: "create", name: policy.name });
    return ok(policy);
  });
}

export function updatePolicy(
  store: Store,
  { id, fields }: { readonly id: number; readonly fields: PolicyFields },
  by: Actor,
): Outcome<Policy> {
  return runTransaction<Policy, ReplicationFailure>(store, async (transaction, attempt) => {
    const all = await listPolicies(transaction, { skipsDamaged: true });
    const found = all.find((policy) => policy.id === id);
    if (found === undefined) return unknownPolicy(id);
    if (attempt.isOurs(BigInt(found.changeTs))) return ok(found);
    const others = all.filter((policy) => policy !== found);
    const failure = await check(transaction, fields, { others, nowMs: by.nowMs });
    if (failure !== null) return err(failure);
    // Taking a number makes this conflict with any other transaction that claims the same name.
    if (fields.name !== found.name) await nextNumber(transaction, policySequence);
    const changeTs = String(transaction.startTs);
    const hasCopyRecords = found.hasCopyRecords === true || fields.registryId !== found.registryId;
    const policy: Policy = { ...found, ...fields, updatedMs: by.nowMs, changeTs, hasCopyRecords };
    await save(transaction, policy);
    signalWork(transaction, id);
    addEvent(transaction, by, { operation: "update", name: policy.name });
    return ok(policy);
  });
}

/** The policy's worker deletes its queue and history afterwards. */
export function deletePolicy(store: Store, id: number, by: Actor): Outcome<null> {
  return runTransaction<null, ReplicationFailure>(store, async (transaction, attempt) => {
    const policy = await findPolicy(transaction, id);
    if (policy === null) return attempt.mayBeDone ? ok(null) : unknownPolicy(id);
    const open = await listExecutions(transaction, id, { index: "open" });
    if (policy.enabled && open.some(({ isStopping }) => !isStopping)) {
      const message =
        `replication policy "${policy.name}" has executions in progress; ` +
        "stop them or disable the policy first";
      return err({ code: "policy-busy", message });
    }
    replicationPolicies.delete(transaction, id);
    cursors.delete(transaction, cursorName(id));
    await deleteSchedule(transaction, { type: replicationJob, id });
    signalWork(transaction, id);
    addEvent(transaction, by, { operation: "delete", name: policy.name });
    return ok(null);
  });
}

async function check(
  transaction: Transaction,
  { name, trigger, registryId }: PolicyFields,
  { others, nowMs }: { readonly others: readonly Policy[]; readonly nowMs: number },
): Promise<ReplicationFailure | null> {
  const cron = trigger.type === "scheduled" ? checkCron(trigger.cron, nowMs) : null;
  if (cron?.ok === false) return { code: "policy-invalid", message: cron.error.message };
  if (others.some((other) => other.name === name)) {
    return { code: "policy-exists", message: `replication policy "${name}" already exists` };
  }
  if ((await holdRemoteRegistry(transaction, registryId)) === null) {
    return { code: "registry-unknown", message: `registry ${registryId} not found` };
  }
  return null;
}

async function save(transaction: Transaction, policy: Policy): Promise<void> {
  const { id, trigger, updatedMs: nowMs } = policy;
  replicationPolicies.put(transaction, id, policy);
  if (followsEvents(policy)) {
    await createCursor(transaction, cursorName(id));
    await queueComparison(transaction, id, { nowMs, withDeletions: false });
  } else {
    cursors.delete(transaction, cursorName(id));
  }
  const vendor = { type: replicationJob, id };
  if (policy.enabled && trigger.type === "scheduled") {
    await writeSchedule(transaction, {
      vendor,
      type: "Custom",
      cron: trigger.cron,
      kind: replicationJob,
      parameters: { policyId: id },
      nowMs,
    });
  } else {
    await deleteSchedule(transaction, vendor);
  }
}

function addEvent(
  transaction: Transaction,
  { actor, nowMs }: Actor,
  what: { readonly operation: "create" | "update" | "delete"; readonly name: string },
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", resource: "replication-policy", ...what, project: null });
}
