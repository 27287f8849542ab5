// The events that end a replication task, and a failed manual or scheduled execution.

import type { Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { createOutbox } from "../../../base/index.ts";
import { findPolicy } from "../policies/policies.store.ts";
import type { ReplicationExecution, ReplicationTask } from "./execution.core.ts";

/** Emits nothing if the policy was deleted, or cannot map the task to a local repository. */
export async function emitTaskFinished(
  transaction: Transaction,
  { policyId, operator, startMs }: ReplicationExecution,
  task: ReplicationTask,
): Promise<void> {
  const policy = await findPolicy(transaction, policyId);
  if (policy === null) return;
  const { direction } = policy;
  const { sourceRepository: source, destinationRepository: destination, status } = task;
  const local = direction === "push" ? source : destination;
  if (local === "") return;
  const origin = { actor: operator || "system", occurredMs: task.endMs ?? startMs };
  createOutbox(transaction, origin).add({
    type: "replication.finished",
    repository: local as RepositoryName,
    remoteRepository: direction === "push" ? destination : source,
    direction,
    policyId,
    executionId: task.executionId,
    taskId: task.id,
    status: status === "Succeed" ? "Success" : status === "Failed" ? "Error" : "Stopped",
    resourceType: task.resourceType,
    items: task.items,
    references: task.references,
  });
}

/** An execution may fail before it has a task, and the audit log would then show only its start. */
export async function emitExecutionFailed(
  transaction: Transaction,
  { id, policyId, operator }: ReplicationExecution,
  nowMs: number,
): Promise<void> {
  const policy = await findPolicy(transaction, policyId);
  if (policy === null) return;
  createOutbox(transaction, { actor: operator || "system", occurredMs: nowMs }).add({
    type: "managed",
    resource: "replication",
    operation: "fail",
    name: policy.name,
    details: `execution ${id}`,
    project: null,
  });
}
