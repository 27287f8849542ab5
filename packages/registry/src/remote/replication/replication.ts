// The operations of replication that the management API calls. Every write also adds its audit event.

import type { Result } from "@sampan/env";
import type { Actor, CommitFailure } from "../../base/index.ts";
import type { ReplicationExecution, ReplicationTask } from "./executions/execution.core.ts";
import type { Policy, PolicyFields } from "./policies/policy.core.ts";

/** `message` is a complete explanation for the user. */
export interface ReplicationFailure {
  readonly code:
    | "policy-unknown"
    /** Another policy has this name. */
    | "policy-exists"
    /** A bad cron expression, a pull policy with an event trigger, or too many policies. */
    | "policy-invalid"
    | "policy-disabled"
    /** The policy cannot be deleted, or started once more, while its executions are in progress. */
    | "policy-busy"
    | "registry-unknown"
    | "execution-unknown"
    /** A dry run could not read one of the registries. */
    | "registry-failed";
  readonly message: string;
}

export type Outcome<Value> = Promise<Result<Value, ReplicationFailure | CommitFailure>>;

/** A reference that could not be replicated. It is retried unless its execution was stopped. */
export interface FailingReference {
  readonly repository: string;
  /** A tag or a digest. */
  readonly reference: string;
  readonly message: string;
  readonly attempts: number;
  /** Wall clock; null after a stop, until the next change of the reference or manual execution. */
  readonly retryAtMs: number | null;
}

export interface PolicyStatus {
  readonly policy: Policy;
  /** References that have changed and are not replicated yet, including the failing ones. */
  readonly pending: number;
  readonly failing: number;
  /** The first 20 of the failing references. */
  readonly failures: readonly FailingReference[];
  /** The age of the oldest change that is not replicated; 0 if there is none. */
  readonly lagMs: number;
  /** Events that the policy's cursor has not passed, except those known not to concern it. */
  readonly unreadEvents: number;
  /** A full comparison is queued, so `pending` is still incomplete. */
  readonly isComparing: boolean;
  /** The job queue REPLICATION is paused. */
  readonly isPaused: boolean;
  /** Why some or all of the queued work waits for the hold, or null. */
  readonly held: string | null;
  /** Set if a filter is wrong, so that the policy does not run. */
  readonly stopped: string | null;
  /** Why the remote registry is unavailable, or empty. */
  readonly error: string;
  readonly lastExecution: ReplicationExecution | null;
}

export interface DryRunItem {
  readonly sourceRepository: string;
  readonly destinationRepository: string;
  /** A tag or a digest. */
  readonly reference: string;
  readonly digest: string;
  /** `conflict`: the destination has another digest and the policy does not override. */
  readonly action: "copy" | "overwrite" | "conflict" | "error";
  /** The cause of an `error`, how the platforms change the copy, or empty. */
  readonly message: string;
}

export interface DryRun {
  readonly items: readonly DryRunItem[];
  /** The number of references that the destination already has. They are not in `items`. */
  readonly upToDate: number;
  /** The comparison ended at its limit of 10,000 references. */
  readonly isTruncated: boolean;
  /** Describes the repositories that are flattened to one name, if any are. */
  readonly collisions?: readonly string[];
}

export interface Replication {
  /** In the order of their IDs. */
  listPolicies(): Promise<Policy[]>;
  findPolicy(id: number): Promise<Policy | null>;
  createPolicy(fields: PolicyFields, by: Actor): Outcome<Policy>;
  updatePolicy(id: number, fields: PolicyFields, by: Actor): Outcome<Policy>;
  /** Also deletes the policy's executions. */
  deletePolicy(id: number, by: Actor): Outcome<null>;
  /** A confirmed execution fails if the policy is changed to copy something else before it has ended. */
  start(
    policyId: number,
    by: Actor,
    options?: { readonly isConfirmed: boolean },
  ): Outcome<ReplicationExecution>;
  /** Does nothing if the execution has ended. */
  stop(executionId: number, by: Actor): Outcome<null>;
  /** Newest first; of all policies if `policyId` is null. */
  listExecutions(policyId: number | null): Promise<ReplicationExecution[]>;
  /** Like `listExecutions` for one policy, but reads only the executions of the page. */
  pageExecutions(
    policyId: number,
    window: { readonly skip: number; readonly limit: number },
  ): Promise<{ items: ReplicationExecution[]; total: number }>;
  findExecution(id: number): Promise<ReplicationExecution | null>;
  /** In the order of their IDs. */
  listTasks(executionId: number): Promise<ReplicationTask[]>;
  /** Returns null if there is no such task. */
  readLog(executionId: number, taskId: number): Promise<string | null>;
  /** Returns null if there is no such policy. */
  status(policyId: number): Promise<PolicyStatus | null>;
  /** Compares both sides without writing anything. It also works for a disabled policy. */
  dryRun(policyId: number, signal?: AbortSignal): Outcome<DryRun>;
}
