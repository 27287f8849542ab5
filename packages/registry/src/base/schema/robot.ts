// Robot accounts and their permissions.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

/**
 * A Sampan extension: wildcard patterns, without the project, of the only repositories that a member or a
 * robot can use. In an update, an omitted list stays unchanged and an empty one removes the limit.
 */
export const repositoryLimitSchema = {
  type: "array",
  maxItems: 50,
  items: { type: "string", maxLength: 255 },
} as const;

const robotPermissionSchema = {
  type: "object",
  required: ["kind", "namespace", "access"],
  properties: {
    kind: { type: "string", enum: ["system", "project"] },
    /** `/` for the system, a project name, or `*` for all projects. */
    namespace: { type: "string", maxLength: 255 },
    repositories: repositoryLimitSchema,
    access: {
      type: "array",
      minItems: 1,
      maxItems: 256,
      items: {
        type: "object",
        required: ["resource", "action"],
        properties: {
          resource: { type: "string", maxLength: 64 },
          action: { type: "string", maxLength: 64 },
          effect: { type: "string", enum: ["", "allow"] },
        },
      },
    },
  },
} as const;
export type ApiRobotPermission = XStatic<typeof robotPermissionSchema>;

const common = {
  name: { type: "string", maxLength: 512 },
  description: { type: "string", maxLength: 1024 },
  level: { type: "string", enum: ["system", "project"] },
  disable: { type: "boolean" },
  /** Days, or -1 if the robot never expires. */
  duration: { type: ["integer", "null"] },
  permissions: { type: "array", minItems: 1, maxItems: 500, items: robotPermissionSchema },
} as const;

export const robotSchema = {
  type: "object",
  required: ["id", "name", "level", "duration", "disable", "editable", "expires_at", "permissions"],
  properties: {
    ...common,
    id: { type: "integer" },
    permissions: { type: "array", items: robotPermissionSchema },
    editable: { type: "boolean" },
    /** Seconds since the epoch; -1: never. */
    expires_at: { type: "integer" },
    /** `local` for a user, or `robot`. */
    creator_type: { type: "string" },
    creator_ref: { type: "integer" },
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiRobot = XStatic<typeof robotSchema>;

/** The body of a create or update request. */
export const robotRequestSchema = {
  type: "object",
  required: ["name", "level", "permissions"],
  properties: {
    ...common,
    permissions: { ...common.permissions, minItems: 0 },
    /** Allows a system robot without permissions, like one whose projects were all deleted. */
    sampan_allow_empty: { type: "boolean" },
    /** The secret of a new robot. Without it, or if it is weak, one is generated. */
    secret: { type: ["string", "null"] },
  },
} as const;
export type ApiRobotRequest = XStatic<typeof robotRequestSchema>;

export const robotCreatedSchema = {
  type: "object",
  required: ["id", "name", "secret", "creation_time", "expires_at"],
  properties: {
    id: { type: "integer" },
    name: { type: "string" },
    secret: { type: "string" },
    creation_time: time,
    expires_at: { type: "integer" },
  },
} as const;
export type ApiRobotCreated = XStatic<typeof robotCreatedSchema>;

/**
 * A request has a chosen secret, or none to generate one. The response has only a generated secret.
 */
export const robotSecretSchema = {
  type: "object",
  properties: { secret: { type: ["string", "null"], maxLength: 1024 } },
} as const;
export type ApiRobotSecret = XStatic<typeof robotSecretSchema>;

const permissionsList = {
  type: "array",
  items: {
    type: "object",
    required: ["resource", "action"],
    properties: { resource: { type: "string" }, action: { type: "string" } },
  },
} as const;

/**
 * The permissions that robots can be granted. System permissions are shown only to administrators.
 */
export const permissionsSchema = {
  type: "object",
  required: ["project"],
  properties: { system: permissionsList, project: permissionsList },
} as const;
export type ApiPermissions = XStatic<typeof permissionsSchema>;

/** A robot that a user created, directly or through another robot. */
export const userRobotSchema = {
  type: "object",
  required: ["id", "name", "disabled"],
  properties: { id: { type: "integer" }, name: { type: "string" }, disabled: { type: "boolean" } },
} as const;
export type ApiUserRobot = XStatic<typeof userRobotSchema>;
