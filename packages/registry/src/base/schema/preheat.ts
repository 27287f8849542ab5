// Preheat providers, policies, executions and tasks.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const integer = { type: "integer" } as const;
const flag = { type: "boolean" } as const;
const optionalFlag = { type: ["boolean", "null"] } as const;
const name = { type: "string", maxLength: 255 } as const;
const description = { type: "string", maxLength: 4096 } as const;
const embeddedJson = { type: "string", maxLength: 4096 } as const;

/** The vendor of the built-in instance. */
export const builtInPreheatVendor = "sampan";

export const preheatVendorSchema = {
  type: "object",
  required: ["id", "name"],
  properties: { id: text, name: text },
} as const;

export const preheatInstanceSchema = {
  type: "object",
  required: ["id", "name", "description", "vendor", "endpoint", "auth_mode", "enabled", "default"],
  properties: {
    id: integer,
    name: text,
    description: text,
    /** `dragonfly`, `kraken`, or `sampan` for the built-in instance. */
    vendor: text,
    endpoint: text,
    /** `NONE`, `BASIC`, `OAUTH` or `CUSTOM`. The credential is never returned. */
    auth_mode: text,
    /** `Unknown` for an external instance, which only a ping contacts. */
    status: text,
    enabled: flag,
    default: flag,
    insecure: flag,
    /** Seconds since the epoch. */
    setup_timestamp: integer,
  },
} as const;
export type ApiPreheatInstance = XStatic<typeof preheatInstanceSchema>;

export const preheatInstanceRequestSchema = {
  type: "object",
  properties: {
    /** Only a ping reads it, to test a stored instance. */
    id: integer,
    name,
    description,
    vendor: name,
    endpoint: { type: "string", maxLength: 1024 },
    auth_mode: name,
    /** `{username, password}`, `{token}` or `{HEADER: VALUE}`. What is empty stays as stored. */
    auth_info: {
      type: ["object", "null"],
      maxProperties: 4,
      additionalProperties: { type: "string", maxLength: 4096 },
    },
    enabled: optionalFlag,
    default: optionalFlag,
    insecure: optionalFlag,
  },
} as const;
export type ApiPreheatInstanceRequest = XStatic<typeof preheatInstanceRequestSchema>;

export const preheatProviderSchema = {
  type: "object",
  required: ["id", "provider", "enabled", "default"],
  properties: { id: integer, provider: text, enabled: flag, default: flag },
} as const;
export type ApiPreheatProvider = XStatic<typeof preheatProviderSchema>;

const policyFields = {
  name,
  description,
  provider_id: integer,
  /** JSON: a list of `{type, value}` with the types `repository`, `tag` and `label`. */
  filters: embeddedJson,
  /** JSON: `{type, trigger_setting: {cron}}`; `manual`, `scheduled` or `event_based`. */
  trigger: embeddedJson,
  /** JSON: `{scope, cluster_ids, models}`, and `zone` for the built-in instance. May be empty. */
  extra_attrs: embeddedJson,
} as const;

export const preheatPolicyRequestSchema = {
  type: "object",
  properties: { ...policyFields, enabled: optionalFlag },
} as const;
export type ApiPreheatPolicyRequest = XStatic<typeof preheatPolicyRequestSchema>;

export const preheatPolicySchema = {
  type: "object",
  required: ["id", "name", "provider_id", "provider_name", "filters", "trigger", "enabled"],
  properties: {
    ...policyFields,
    id: integer,
    project_id: integer,
    provider_name: text,
    enabled: flag,
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiPreheatPolicy = XStatic<typeof preheatPolicySchema>;

export const preheatExecutionSchema = {
  type: "object",
  required: ["id", "status", "status_message", "trigger", "metrics", "start_time"],
  properties: {
    id: integer,
    vendor_type: text,
    /** The policy's id. */
    vendor_id: integer,
    /** `Running`, `Success`, `Error` or `Stopped`. */
    status: text,
    /** The cause of a failure, and which images were left out. */
    status_message: text,
    trigger: { type: "string", enum: ["manual", "scheduled", "event_based"] },
    metrics: {
      type: "object",
      required: ["task_count", "success_task_count", "error_task_count"],
      properties: {
        task_count: integer,
        success_task_count: integer,
        error_task_count: integer,
        pending_task_count: integer,
        running_task_count: integer,
        stopped_task_count: integer,
      },
    },
    start_time: time,
    end_time: time,
  },
} as const;
export type ApiPreheatExecution = XStatic<typeof preheatExecutionSchema>;

export const stopPreheatSchema = { type: "object", properties: { status: name } } as const;

export const preheatTaskSchema = {
  type: "object",
  required: ["id", "status", "status_message", "extra_attrs"],
  properties: {
    id: integer,
    execution_id: integer,
    status: text,
    status_message: text,
    run_count: integer,
    extra_attrs: {
      type: "object",
      required: ["artifact", "digest"],
      properties: { artifact: text, digest: text, kind: text },
    },
    creation_time: time,
    update_time: time,
    start_time: time,
    end_time: time,
  },
} as const;
export type ApiPreheatTask = XStatic<typeof preheatTaskSchema>;
