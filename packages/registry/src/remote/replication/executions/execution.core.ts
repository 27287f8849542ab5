// Executions and tasks, as they are stored. As in Harbor, a task covers one repository.

/** Harbor's names. Only a task can be pending. */
export type ReplicationStatus = "Pending" | "InProgress" | "Succeed" | "Failed" | "Stopped";

export type ExecutionTrigger = "manual" | "scheduled" | "event_based";

export interface ReplicationExecution {
  readonly id: number;
  readonly policyId: number;
  readonly trigger: ExecutionTrigger;
  /** The user who started it; empty unless it is manual. */
  readonly operator: string;
  /** The `effectDigest` of the policy, if the execution may run only what its user has seen. */
  readonly confirmed?: string;
  readonly status: Exclude<ReplicationStatus, "Pending">;
  /** The cause of a failure or delay, or empty. */
  readonly statusText: string;
  /** Numbers of tasks. `inProgress` includes the pending ones. */
  readonly total: number;
  readonly inProgress: number;
  readonly succeed: number;
  readonly failed: number;
  readonly stopped: number;
  /** The sum over the tasks that have ended. */
  readonly savedBytes?: number;
  /** A stop was requested. The status changes when the transfers have ended. */
  readonly isStopping: boolean;
  /** Wall clock, milliseconds since the epoch. */
  readonly startMs: number;
  readonly endMs: number | null;
  /** The start timestamp of the transaction that created it. */
  readonly birthTs: string;
}

export interface ReplicationTask {
  /** Counts from 1 in each execution. */
  readonly id: number;
  readonly executionId: number;
  readonly operation: "copy" | "deletion";
  readonly resourceType: "image" | "artifact";
  readonly sourceRepository: string;
  /** Empty if the policy cannot map the name. */
  readonly destinationRepository: string;
  /** The number of tags and untagged artifacts. */
  readonly items: number;
  /** The first `referencesShownMax` of them. */
  readonly references: readonly string[];
  /** The bytes that did not travel because of deltas. Absent if none was used. */
  readonly savedBytes?: number;
  readonly status: ReplicationStatus;
  /** The cause of a failure, or empty. */
  readonly statusText: string;
  readonly startMs: number | null;
  readonly endMs: number | null;
}

export const referencesShownMax = 100;

/** As in Harbor, an execution that `singleActiveReplication` skips fails with this text. */
export const skippedText = "Execution skipped: active replication still in progress.";

export function hasEnded(status: ReplicationStatus): boolean {
  return status !== "Pending" && status !== "InProgress";
}

/** Returns the execution with one more of its tasks ended. */
export function countEnded(
  execution: ReplicationExecution,
  task: ReplicationTask,
): ReplicationExecution {
  const one = (status: ReplicationStatus): number => (task.status === status ? 1 : 0);
  return {
    ...execution,
    inProgress: execution.inProgress - 1,
    succeed: execution.succeed + one("Succeed"),
    failed: execution.failed + one("Failed"),
    stopped: execution.stopped + one("Stopped"),
    ...(task.savedBytes && { savedBytes: (execution.savedBytes ?? 0) + task.savedBytes }),
    statusText: task.status === "Failed" ? task.statusText : execution.statusText,
  };
}
