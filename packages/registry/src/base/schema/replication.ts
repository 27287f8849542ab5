// Replication policies, executions and tasks, as in Harbor, and Sampan's own status and dry run.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";
import { registrySchema } from "./registry.ts";

const text = { type: "string" } as const;
const flag = { type: "boolean" } as const;
const integer = { type: "integer" } as const;

export const replicationTriggerTypes = ["manual", "scheduled", "event_based"] as const;
const triggerType = { type: "string", enum: replicationTriggerTypes } as const;

/** What the author of a policy with platforms has to know. */
export const platformsNotice =
  "an index that loses platforms gets a new digest at the destination, and its signatures are not copied; " +
  "the images of the chosen platforms keep their digests and their own signatures";

const filterSchema = {
  type: "object",
  required: ["type", "value"],
  properties: {
    type: { type: "string", enum: ["name", "tag", "label", "resource"] },
    /** A pattern for `name` and `tag`, names for `label`; `image`, `model` or `artifact` for `resource`. */
    value: { anyOf: [text, { type: "array", items: text }] },
    /** Only for `tag` and `label`. The default is `matches`. */
    decoration: { type: "string", enum: ["matches", "excludes"] },
  },
} as const;
export type ApiReplicationFilter = XStatic<typeof filterSchema>;

export const replicationPolicySchema = {
  type: "object",
  required: [
    "id",
    "name",
    "description",
    "src_registry",
    "dest_registry",
    "dest_namespace",
    "dest_namespace_replace_count",
    "trigger",
    "filters",
    "replicate_deletion",
    "deletion",
    "override",
    "enabled",
    "speed",
    "copy_by_chunk",
    "single_active_replication",
    "creation_time",
    "update_time",
  ],
  properties: {
    id: integer,
    name: text,
    description: text,
    /** One of the two registries is this server, which has the ID 0 and the name `Local`. */
    src_registry: registrySchema,
    dest_registry: registrySchema,
    /** If empty, a repository has the same name at the destination. */
    dest_namespace: text,
    /** How many leading path components `dest_namespace` replaces. -1 means all but the last. */
    dest_namespace_replace_count: integer,
    trigger: {
      type: "object",
      required: ["type", "trigger_settings"],
      properties: {
        type: triggerType,
        trigger_settings: { type: "object", properties: { cron: text } },
      },
    },
    filters: { type: "array", items: filterSchema },
    /** Not in Harbor. The platforms to copy, such as `linux/amd64`. Absent for all. */
    platforms: { type: "array", items: text },
    replicate_deletion: flag,
    /** The older name of `replicate_deletion`. Both have the same value. */
    deletion: flag,
    /** Moves a tag that points at another digest at the destination. */
    override: flag,
    enabled: flag,
    /** The bandwidth limit of the whole policy in KiB per second. 0 and -1 mean no limit. */
    speed: integer,
    copy_by_chunk: flag,
    /** Skips an execution while an earlier one is running. */
    single_active_replication: flag,
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiReplicationPolicy = XStatic<typeof replicationPolicySchema>;

const textUpTo = <Length extends number>(maxLength: Length) =>
  ({ type: ["string", "null"], maxLength }) as const;
const maybeFlag = { type: ["boolean", "null"] } as const;

/** Clients send a whole registry, `{}` or null. Only the ID identifies it; 0 is this server. */
const registryReference = {
  type: ["object", "null"],
  properties: { id: { type: ["integer", "null"], minimum: 0, maximum: 0xffff_ffff } },
} as const;

/** The body of both POST and PUT. As in Harbor, PUT resets the fields that it omits. */
export const replicationPolicyRequestSchema = {
  type: "object",
  properties: {
    name: textUpTo(255),
    description: textUpTo(1024),
    src_registry: registryReference,
    dest_registry: registryReference,
    dest_namespace: textUpTo(255),
    dest_namespace_replace_count: { type: ["integer", "null"], minimum: -1, maximum: 127 },
    trigger: {
      type: ["object", "null"],
      properties: {
        type: textUpTo(32),
        trigger_settings: { type: ["object", "null"], properties: { cron: textUpTo(255) } },
      },
    },
    filters: {
      type: ["array", "null"],
      maxItems: 32,
      items: {
        type: "object",
        properties: { type: textUpTo(32), value: {}, decoration: textUpTo(32) },
      },
    },
    /** Not in Harbor. If omitted, the stored list stays. An empty list copies all platforms. */
    platforms: { type: ["array", "null"], maxItems: 16, items: { type: "string", maxLength: 64 } },
    replicate_deletion: maybeFlag,
    deletion: maybeFlag,
    override: maybeFlag,
    enabled: maybeFlag,
    speed: { type: ["integer", "null"], minimum: -1, maximum: 2_147_483_647 },
    copy_by_chunk: maybeFlag,
    single_active_replication: maybeFlag,
  },
} as const;
export type ApiReplicationPolicyRequest = XStatic<typeof replicationPolicyRequestSchema>;

/** The ID of a policy, an execution or a task in a request. IDs are stored in four bytes. */
export const replicationIdSchema = { type: "integer", minimum: 0, maximum: 0xffff_ffff } as const;

export const startReplicationSchema = {
  type: "object",
  required: ["policy_id"],
  properties: { policy_id: replicationIdSchema },
} as const;

export const replicationExecutionStatuses = ["InProgress", "Succeed", "Failed", "Stopped"] as const;
export const replicationTaskStatuses = ["Pending", ...replicationExecutionStatuses] as const;

export const replicationExecutionSchema = {
  type: "object",
  required: [
    "id",
    "policy_id",
    "status",
    "status_text",
    "trigger",
    "start_time",
    "total",
    "failed",
    "succeed",
    "in_progress",
    "stopped",
  ],
  properties: {
    id: integer,
    policy_id: integer,
    status: { type: "string", enum: replicationExecutionStatuses },
    status_text: text,
    trigger: triggerType,
    start_time: time,
    end_time: time,
    /** The number of tasks. The next four fields count them by status. */
    total: integer,
    failed: integer,
    succeed: integer,
    /** Includes pending tasks. */
    in_progress: integer,
    stopped: integer,
    /** The bytes that did not travel because of deltas. It is omitted if there are none. */
    saved_by_deltas: integer,
  },
} as const;
export type ApiReplicationExecution = XStatic<typeof replicationExecutionSchema>;

export const replicationTaskSchema = {
  type: "object",
  required: [
    "id",
    "execution_id",
    "status",
    "operation",
    "resource_type",
    "src_resource",
    "dst_resource",
  ],
  properties: {
    id: integer,
    execution_id: integer,
    status: { type: "string", enum: replicationTaskStatuses },
    operation: text,
    resource_type: text,
    src_resource: text,
    dst_resource: text,
    start_time: time,
    end_time: time,
    /** Not in Harbor. Why the task failed. */
    status_text: text,
    /** Not in Harbor. The first 100 tags and digests that the task covers. */
    references: { type: "array", items: text },
  },
} as const;
export type ApiReplicationTask = XStatic<typeof replicationTaskSchema>;

/** Not in Harbor. How far the destination of one policy is behind its source. */
export const replicationStatusSchema = {
  type: "object",
  required: [
    "policy_id",
    "name",
    "enabled",
    "trigger",
    "state",
    "pending",
    "failing",
    "failures",
    "unread_events",
    "lag_seconds",
    "comparing",
  ],
  properties: {
    policy_id: integer,
    name: text,
    enabled: flag,
    trigger: triggerType,
    /** An idle policy that is not event-based has the outcome of its last execution. */
    state: {
      type: "string",
      enum: [
        "disabled",
        "paused",
        "waiting_for_registry",
        "failing",
        "copying",
        "catching_up",
        "up_to_date",
        "never_run",
        "succeeded",
        "failed",
        "stopped",
      ],
    },
    /** The number of changed tags and digests that have not been replicated yet. */
    pending: integer,
    /** How many of them have failed. `failures` has the first 20. */
    failing: integer,
    failures: {
      type: "array",
      items: {
        type: "object",
        required: ["resource", "message", "attempts"],
        properties: { resource: text, message: text, attempts: integer, retry_time: time },
      },
    },
    /** The number of events for the policy that it has not read yet. */
    unread_events: integer,
    /** The age of the oldest pending change, or 0. */
    lag_seconds: integer,
    /** A full comparison is queued, so `pending` is still incomplete. */
    comparing: flag,
    last_error: text,
    last_execution: replicationExecutionSchema,
  },
} as const;
export type ApiReplicationStatus = XStatic<typeof replicationStatusSchema>;

/** Not in Harbor. What an execution would do now. */
export const replicationDryRunSchema = {
  type: "object",
  required: ["items", "up_to_date", "truncated"],
  properties: {
    items: {
      type: "array",
      items: {
        type: "object",
        required: ["action", "src_resource", "dst_resource"],
        properties: {
          /** `conflict`: the destination has another digest, and the policy does not override. */
          action: { type: "string", enum: ["copy", "overwrite", "conflict", "error"] },
          src_resource: text,
          dst_resource: text,
          digest: text,
          /** The cause of an `error`, or how the policy's platforms change the copy. */
          message: text,
        },
      },
    },
    /** The number of tags and digests that the destination already has. They are not listed. */
    up_to_date: integer,
    /** The comparison ended at its limit of 10,000 tags and digests. */
    truncated: flag,
    /** Describes up to 100 names to which several repositories are flattened. */
    collisions: { type: "array", items: { type: "string" } },
  },
} as const;
export type ApiReplicationDryRun = XStatic<typeof replicationDryRunSchema>;
