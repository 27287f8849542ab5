// Users.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const userSchema = {
  type: "object",
  required: ["user_id", "username", "email", "realname", "comment", "sysadmin_flag"],
  properties: {
    user_id: { type: "integer" },
    username: { type: "string" },
    email: { type: "string" },
    realname: { type: "string" },
    comment: { type: "string" },
    sysadmin_flag: { type: "boolean" },
    admin_role_in_auth: { type: "boolean" },
    oidc_user_meta: {
      type: "object",
      properties: {
        id: { type: "integer" },
        user_id: { type: "integer" },
        subiss: { type: "string" },
        /** The CLI secret. Only its owner gets it, from /users/current. */
        secret: { type: "string" },
        creation_time: time,
        update_time: time,
      },
    },
    /** Not in Harbor. */
    auth_source: { type: "string", enum: ["local", "ldap", "oidc"] },
    /** Not in Harbor. The `origin` with which the user was imported. */
    imported_from: { type: "string" },
    /** Not in Harbor. */
    disabled: { type: "boolean" },
    /** Not in Harbor. Absent if the user has no second factor. */
    second_factor: {
      type: "object",
      required: ["recovery_codes_left"],
      properties: { recovery_codes_left: { type: "integer" } },
    },
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiUser = XStatic<typeof userSchema>;

/** The fields that any authenticated caller gets from a user search. */
export const foundUserSchema = {
  type: "object",
  required: ["user_id", "username"],
  properties: { user_id: { type: "integer" }, username: { type: "string" } },
} as const;
export type ApiFoundUser = XStatic<typeof foundUserSchema>;

const text = { type: ["string", "null"], maxLength: 1024 } as const;

/** The fields are validated in access/users/user-profile.core.ts. */
export const userRequestSchema = {
  type: "object",
  properties: { username: text, email: text, realname: text, comment: text, password: text },
} as const;
export type ApiUserRequest = XStatic<typeof userRequestSchema>;

export const profileRequestSchema = {
  type: "object",
  properties: { email: text, realname: text, comment: text },
} as const;
export type ApiProfileRequest = XStatic<typeof profileRequestSchema>;

/** Clients generated from Harbor's API spec omit a false value. */
export const adminRequestSchema = {
  type: "object",
  properties: { sysadmin_flag: { type: "boolean" } },
} as const;

export const userDisabledRequestSchema = {
  type: "object",
  required: ["disabled"],
  properties: { disabled: { type: "boolean" } },
} as const;
export type ApiUserDisabledRequest = XStatic<typeof userDisabledRequestSchema>;

export const passwordRequestSchema = {
  type: "object",
  required: ["new_password"],
  properties: {
    old_password: { type: "string", maxLength: 1024 },
    new_password: { type: "string", maxLength: 1024 },
  },
} as const;
export type ApiPasswordRequest = XStatic<typeof passwordRequestSchema>;

export const cliSecretRequestSchema = {
  type: "object",
  properties: { secret: { type: "string", maxLength: 1024 } },
} as const;
export type ApiCliSecretRequest = XStatic<typeof cliSecretRequestSchema>;

/** For example `artifact`, `list`. The resource is a path, relative to the scope if requested. */
export const permissionSchema = {
  type: "object",
  required: ["resource", "action"],
  properties: {
    resource: { type: "string" },
    action: { type: "string" },
    /** A Sampan extension: the patterns of the only repositories in which the permission holds. */
    repositories: { type: "array", items: { type: "string" } },
  },
} as const;
export type ApiPermission = XStatic<typeof permissionSchema>;
