// System information, volumes and health.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const systemInfoSchema = {
  type: "object",
  required: ["auth_mode", "self_registration"],
  properties: {
    auth_mode: { type: "string" },
    primary_auth_mode: { type: "boolean" },
    oidc_provider_name: { type: "string" },
    self_registration: { type: "boolean" },
    banner_message: { type: "string" },
    /** Not in Harbor, whose `auth_mode` has no value for a registry without authentication. */
    sampan_auth: { type: "string", enum: ["password", "none"] },
    /** If false, public projects need a login too. */
    sampan_anonymous_access: { type: "boolean" },
    /** The remaining fields are returned only to authenticated callers. */
    harbor_version: { type: "string" },
    sampan_version: { type: "string" },
    sampan_robot_prefix: { type: "string" },
    sampan_public_project_restriction: { type: "string" },
    registry_url: { type: "string" },
    external_url: { type: "string" },
    project_creation_restriction: { type: "string" },
    read_only: { type: "boolean" },
    notification_enable: { type: "boolean" },
    has_ca_root: { type: "boolean" },
    registry_storage_provider_name: { type: "string" },
    current_time: time,
  },
} as const;
export type ApiSystemInfo = XStatic<typeof systemInfoSchema>;

/** The capacity of the blob store. Storage without a known limit is not reported. */
export const volumesSchema = {
  type: "object",
  required: ["storage"],
  properties: {
    storage: {
      type: "array",
      items: {
        type: "object",
        required: ["total", "free"],
        properties: { total: { type: "integer" }, free: { type: "integer" } },
      },
    },
  },
} as const;
export type ApiVolumes = XStatic<typeof volumesSchema>;

export const healthSchema = {
  type: "object",
  required: ["status", "components"],
  properties: {
    status: { type: "string", enum: ["healthy", "unhealthy"] },
    components: {
      type: "array",
      items: {
        type: "object",
        required: ["name", "status"],
        properties: {
          name: { type: "string" },
          status: { type: "string", enum: ["healthy", "unhealthy"] },
          error: { type: "string" },
        },
      },
    },
  },
} as const;
export type ApiHealth = XStatic<typeof healthSchema>;
