// Members of projects.

import type { XStatic } from "typebox/schema";
import { groupRequestSchema } from "./group.ts";
import { repositoryLimitSchema } from "./robot.ts";

export const memberSchema = {
  type: "object",
  required: ["id", "project_id", "entity_id", "entity_name", "entity_type", "role_id", "role_name"],
  properties: {
    /** The user's id, or 1,000,000,000 plus the group's id. */
    id: { type: "integer" },
    project_id: { type: "integer" },
    entity_id: { type: "integer" },
    entity_name: { type: "string" },
    /** `u` for a user, `g` for a group. */
    entity_type: { type: "string" },
    role_id: { type: "integer" },
    role_name: { type: "string" },
    /** Absent if the role holds for the whole project. */
    repositories: repositoryLimitSchema,
    /** Only an LDAP group has it. */
    sampan_ldap_group_dn: { type: "string" },
  },
} as const;
export type ApiMember = XStatic<typeof memberSchema>;

export const memberRequestSchema = {
  type: "object",
  required: ["role_id"],
  properties: {
    role_id: { type: "integer" },
    repositories: repositoryLimitSchema,
    member_user: {
      type: ["object", "null"],
      properties: {
        user_id: { type: "integer" },
        username: { type: "string", maxLength: 255 },
      },
    },
    member_group: { ...groupRequestSchema, type: ["object", "null"] },
  },
} as const;
export type ApiMemberRequest = XStatic<typeof memberRequestSchema>;

export const roleRequestSchema = {
  type: "object",
  required: ["role_id"],
  properties: {
    role_id: { type: "integer" },
    /** If absent, the limit stays unchanged. An empty list removes it. */
    repositories: repositoryLimitSchema,
  },
} as const;
export type ApiRoleRequest = XStatic<typeof roleRequestSchema>;
