// Webhook policies and their deliveries. A delivery is one event for one target. Harbor's API calls
// it an execution, and shows it again as that execution's only task and as a job, with the same id.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const integer = { type: "integer" } as const;
const flag = { type: "boolean" } as const;
const optionalFlag = { type: ["boolean", "null"] } as const;
const name = { type: "string", maxLength: 255 } as const;
const credential = { type: ["string", "null"], maxLength: 4096 } as const;

export const webhookEventTypes = [
  "PUSH_ARTIFACT",
  "PULL_ARTIFACT",
  "DELETE_ARTIFACT",
  "QUOTA_EXCEED",
  "QUOTA_WARNING",
  "SCANNING_FAILED",
  "SCANNING_STOPPED",
  "SCANNING_COMPLETED",
  "REPLICATION",
  "TAG_RETENTION",
  "ROBOT_EXPIRING",
] as const;
/** A webhook of the system gets the events of every project, and those that belong to none. */
export const systemWebhookEventTypes = [
  ...webhookEventTypes,
  "BACKUP_FAILED",
  "HEALTH_CHANGED",
] as const;
export type WebhookEventType = (typeof systemWebhookEventTypes)[number];

export const webhookNotifyTypes = ["http", "slack", "teams"] as const;

/** The formats of an `http` target. */
export const webhookPayloadFormats = ["Default", "CloudEvents"] as const;

/** How a request selects each format. A `slack` target without `payload_format` keeps its format. */
export const webhookFormats = {
  Default: { type: "http", payload_format: "Default" },
  CloudEvents: { type: "http", payload_format: "CloudEvents" },
  SlackMessage: { type: "slack", payload_format: "Message" },
  Slack: { type: "slack", payload_format: "Harbor" },
  Teams: { type: "teams" },
} as const;
export type WebhookFormat = keyof typeof webhookFormats;

export function webhookFormatOf({
  type,
  payload_format,
}: Partial<ApiWebhookTarget>): WebhookFormat {
  if (type === "teams") return "Teams";
  if (type === "slack") return payload_format === "Message" ? "SlackMessage" : "Slack";
  return payload_format === "CloudEvents" ? "CloudEvents" : "Default";
}

export const webhookTargetsMax = 5;

export const webhookTargetRequestSchema = {
  type: "object",
  properties: {
    /** `http`, `slack` or `teams`. */
    type: name,
    address: { type: "string", maxLength: 2048 },
    /**
     * The Authorization header. In an update, an absent value keeps the stored one if the address is
     * the same, and an empty value removes it.
     */
    auth_header: credential,
    /** The key of the HMAC signature. An update treats it like `auth_header`. */
    secret: credential,
    skip_cert_verify: optionalFlag,
    payload_format: name,
  },
} as const;
export type ApiWebhookTargetRequest = XStatic<typeof webhookTargetRequestSchema>;

export const webhookPolicyRequestSchema = {
  type: "object",
  properties: {
    name,
    description: { type: "string", maxLength: 4096 },
    targets: {
      type: ["array", "null"],
      maxItems: webhookTargetsMax,
      items: webhookTargetRequestSchema,
    },
    event_types: { type: ["array", "null"], maxItems: 100, items: name },
    /** Absent means false, as in Harbor. */
    enabled: optionalFlag,
  },
} as const;
export type ApiWebhookPolicyRequest = XStatic<typeof webhookPolicyRequestSchema>;

export const webhookTargetSchema = {
  type: "object",
  required: ["type", "address", "skip_cert_verify", "has_auth_header", "has_secret", "backlog"],
  properties: {
    type: text,
    address: text,
    skip_cert_verify: flag,
    payload_format: text,
    /** The values are never returned. */
    has_auth_header: flag,
    has_secret: flag,
    /** The number of deliveries that wait. */
    backlog: integer,
    /** The number of events that were dropped because the backlog was full. */
    dropped: integer,
    /** Why the last attempt failed. Absent after a success. */
    last_error: text,
  },
} as const;
export type ApiWebhookTarget = XStatic<typeof webhookTargetSchema>;

export const webhookPolicySchema = {
  type: "object",
  required: ["id", "name", "description", "project_id", "targets", "event_types", "enabled"],
  properties: {
    id: integer,
    name: text,
    description: text,
    project_id: integer,
    targets: { type: "array", items: webhookTargetSchema },
    event_types: { type: "array", items: text },
    creator: text,
    creation_time: time,
    update_time: time,
    enabled: flag,
  },
} as const;
export type ApiWebhookPolicy = XStatic<typeof webhookPolicySchema>;

export const webhookExecutionSchema = {
  type: "object",
  required: ["id", "status", "status_message", "extra_attrs", "start_time"],
  properties: {
    id: integer,
    /** `WEBHOOK` or `SLACK`. */
    vendor_type: text,
    /** The policy's id. */
    vendor_id: integer,
    /** `Running` while it waits or is retried; then `Success`, `Error` or `Stopped`. */
    status: text,
    status_message: text,
    /** `EVENT`, or `MANUAL` for a redelivery. */
    trigger: text,
    metrics: {
      type: "object",
      properties: {
        task_count: integer,
        success_task_count: integer,
        error_task_count: integer,
        pending_task_count: integer,
        running_task_count: integer,
        stopped_task_count: integer,
      },
    },
    extra_attrs: {
      type: "object",
      required: ["event_type", "payload", "address", "attempts"],
      /** `payload` is the request's body. */
      properties: { event_type: text, payload: text, address: text, attempts: integer },
    },
    start_time: time,
    end_time: time,
  },
} as const;
export type ApiWebhookExecution = XStatic<typeof webhookExecutionSchema>;

export const webhookTaskSchema = {
  type: "object",
  required: ["id", "execution_id", "status", "status_message", "run_count"],
  properties: {
    id: integer,
    execution_id: integer,
    status: text,
    status_message: text,
    run_count: integer,
    creation_time: time,
    update_time: time,
    start_time: time,
    end_time: time,
  },
} as const;
export type ApiWebhookTask = XStatic<typeof webhookTaskSchema>;

export const webhookJobSchema = {
  type: "object",
  required: ["id", "policy_id", "event_type", "notify_type", "status"],
  properties: {
    id: integer,
    policy_id: integer,
    event_type: text,
    notify_type: text,
    status: text,
    job_detail: text,
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiWebhookJob = XStatic<typeof webhookJobSchema>;

export const webhookLastTriggerSchema = {
  type: "object",
  required: ["policy_name", "event_type", "enabled"],
  properties: {
    policy_name: text,
    event_type: text,
    enabled: flag,
    creation_time: time,
    /** Absent if no such event has occurred. */
    last_trigger_time: time,
  },
} as const;
export type ApiWebhookLastTrigger = XStatic<typeof webhookLastTriggerSchema>;

export const webhookEventsSchema = {
  type: "object",
  required: ["event_type", "notify_type", "payload_formats"],
  properties: {
    event_type: { type: "array", items: text },
    notify_type: { type: "array", items: text },
    payload_formats: {
      type: "array",
      items: {
        type: "object",
        properties: { notify_type: text, formats: { type: "array", items: text } },
      },
    },
  },
} as const;
export type ApiWebhookEvents = XStatic<typeof webhookEventsSchema>;
