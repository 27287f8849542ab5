// Converts the records and failures of replication to the responses of the management API.

import { type ApiFailure, type ApiReply, commitFailed, failed } from "../../access/index.ts";
import {
  type ApiRegistry,
  type ApiReplicationDryRun,
  type ApiReplicationExecution,
  type ApiReplicationFilter,
  type ApiReplicationPolicy,
  type ApiReplicationStatus,
  type ApiReplicationTask,
  type CommitFailure,
  isoTime,
  timeOrZero,
} from "../../base/index.ts";
import type { RemoteRegistry } from "../registries/remote-registries.store.ts";
import type { ReplicationExecution, ReplicationTask } from "./executions/execution.core.ts";
import { hasEvents, type Policy, type PolicyFilter } from "./policies/policy.core.ts";
import type { DryRun, PolicyStatus, ReplicationFailure } from "./replication.ts";

const failures: Record<ReplicationFailure["code"], Exclude<ApiFailure, "unauthorized">> = {
  "policy-unknown": "not-found",
  "policy-exists": "conflict",
  "policy-invalid": "bad-request",
  "policy-disabled": "precondition",
  "policy-busy": "precondition",
  "registry-unknown": "bad-request",
  "execution-unknown": "not-found",
  "registry-failed": "precondition",
};

export function replicationFailed(failure: ReplicationFailure | CommitFailure): ApiReply {
  return "message" in failure
    ? failed(failures[failure.code], failure.message)
    : commitFailed(failure);
}

/** `origin` is the URL of this registry. `remote` is null if the endpoint does not exist. */
export function apiPolicy(
  policy: Policy,
  remote: RemoteRegistry | null,
  origin: string,
): ApiReplicationPolicy {
  const { trigger } = policy;
  const local: ApiRegistry = {
    id: 0,
    name: "Local",
    type: "harbor",
    url: origin,
    insecure: false,
    status: "healthy",
    credential: {},
    creation_time: timeOrZero(null),
    update_time: timeOrZero(null),
  };
  // The login is left out, because reading it requires the `registry` permission.
  const other: ApiRegistry = {
    id: policy.registryId,
    name: remote?.name ?? "",
    type: remote?.type ?? "",
    url: remote?.url ?? "",
    insecure: remote?.insecure ?? false,
    status: remote?.isHealthy === true ? "healthy" : "unhealthy",
    credential: {},
    description: remote?.description ?? "",
    creation_time: timeOrZero(remote?.createdMs ?? null),
    update_time: timeOrZero(remote?.updatedMs ?? null),
  };
  return {
    id: policy.id,
    name: policy.name,
    description: policy.description,
    src_registry: policy.direction === "push" ? local : other,
    dest_registry: policy.direction === "push" ? other : local,
    dest_namespace: policy.destNamespace,
    dest_namespace_replace_count: policy.destNamespaceReplaceCount,
    trigger: {
      type: trigger.type,
      trigger_settings: trigger.cron === undefined ? {} : { cron: trigger.cron },
    },
    filters: policy.filters.map(apiFilter),
    ...(policy.platforms?.length ? { platforms: [...policy.platforms] } : {}),
    replicate_deletion: policy.deletion,
    deletion: policy.deletion,
    override: policy.override,
    enabled: policy.enabled,
    speed: policy.speed,
    copy_by_chunk: policy.copyByChunk,
    single_active_replication: policy.singleActiveReplication,
    creation_time: isoTime(policy.createdMs),
    update_time: isoTime(policy.updatedMs),
  };
}

function apiFilter(filter: PolicyFilter): ApiReplicationFilter {
  return filter.type === "label" ? { ...filter, value: [...filter.value] } : filter;
}

export function apiExecution(execution: ReplicationExecution): ApiReplicationExecution {
  const { id, status, trigger, total, failed, succeed, stopped, endMs } = execution;
  return {
    id,
    policy_id: execution.policyId,
    status,
    status_text: execution.statusText,
    trigger,
    start_time: isoTime(execution.startMs),
    ...(endMs === null ? {} : { end_time: isoTime(endMs) }),
    total,
    failed,
    succeed,
    in_progress: execution.inProgress,
    stopped,
    ...(execution.savedBytes && { saved_by_deltas: execution.savedBytes }),
  };
}

export function apiTask(task: ReplicationTask): ApiReplicationTask {
  const { id, status, operation, startMs, endMs } = task;
  // Harbor's format.
  const resource = (repository: string) => `${repository} [${task.items} item(s) in total]`;
  return {
    id,
    execution_id: task.executionId,
    status,
    status_text: task.statusText,
    operation,
    resource_type: task.resourceType,
    src_resource: resource(task.sourceRepository),
    dst_resource: task.destinationRepository === "" ? "" : resource(task.destinationRepository),
    references: [...task.references],
    ...(startMs === null ? {} : { start_time: isoTime(startMs) }),
    ...(endMs === null ? {} : { end_time: isoTime(endMs) }),
  };
}

export function apiStatus(status: PolicyStatus): ApiReplicationStatus {
  const { policy, lastExecution } = status;
  const error = lastErrorOf(status);
  return {
    policy_id: policy.id,
    name: policy.name,
    enabled: policy.enabled,
    trigger: policy.trigger.type,
    state: stateOf(status),
    pending: status.pending,
    failing: status.failing,
    failures: status.failures.map(({ repository, reference, message, attempts, retryAtMs }) => ({
      resource: artifactName(repository, reference),
      message,
      attempts,
      ...(retryAtMs === null ? {} : { retry_time: isoTime(retryAtMs) }),
    })),
    unread_events: status.unreadEvents,
    lag_seconds: Math.floor(status.lagMs / 1000),
    comparing: status.isComparing,
    ...(error === "" ? {} : { last_error: error }),
    ...(lastExecution === null ? {} : { last_execution: apiExecution(lastExecution) }),
  };
}

const outcomes = { Succeed: "succeeded", Failed: "failed", Stopped: "stopped" } as const;

/** Only an event-based policy knows whether its destination is up to date. */
function stateOf(status: PolicyStatus): ApiReplicationStatus["state"] {
  const { policy, lastExecution: last } = status;
  if (!policy.enabled) return "disabled";
  if (status.stopped !== null) return "failing";
  if (status.isPaused || status.held !== null) return "paused";
  // Without events, only an execution in progress tries the registry again.
  const isTrying = hasEvents(policy) || last?.status === "InProgress";
  if (status.error !== "" && isTrying) return "waiting_for_registry";
  if (status.failing > 0) return "failing";
  if (status.pending > 0 || status.isComparing || last?.status === "InProgress") return "copying";
  if (!hasEvents(policy)) return last === null ? "never_run" : outcomes[last.status];
  if (last?.status === "Failed") return "failed";
  return status.unreadEvents > 0 ? "catching_up" : "up_to_date";
}

/** An unavailable registry comes first, because it explains the other failures. */
function lastErrorOf({
  stopped,
  error,
  held,
  failures: [first],
  lastExecution,
}: PolicyStatus): string {
  if (stopped !== null) return stopped;
  if (error !== "") return error;
  if (first !== undefined) {
    return `${artifactName(first.repository, first.reference)}: ${first.message}`;
  }
  if (held !== null) return held;
  return lastExecution?.status === "Failed" ? lastExecution.statusText : "";
}

export function apiDryRun({
  items,
  upToDate,
  isTruncated,
  collisions,
}: DryRun): ApiReplicationDryRun {
  return {
    items: items.map((item) => ({
      action: item.action,
      src_resource: artifactName(item.sourceRepository, item.reference),
      dst_resource: artifactName(item.destinationRepository, item.reference),
      ...(item.digest === "" ? {} : { digest: item.digest }),
      ...(item.message === "" ? {} : { message: item.message }),
    })),
    up_to_date: upToDate,
    truncated: isTruncated,
    ...(collisions && { collisions: [...collisions] }),
  };
}

function artifactName(repository: string, reference: string): string {
  if (repository === "" || reference === "") return repository;
  return `${repository}${reference.includes(":") ? "@" : ":"}${reference}`;
}
