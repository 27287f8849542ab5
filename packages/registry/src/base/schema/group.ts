// User groups of an LDAP directory or an OIDC provider.

import type { XStatic } from "typebox/schema";

export const groupSchema = {
  type: "object",
  required: ["id", "group_name", "group_type"],
  properties: {
    id: { type: "integer" },
    group_name: { type: "string" },
    /** 1 for LDAP, 3 for OIDC. */
    group_type: { type: "integer" },
    /** Only an LDAP group has it. */
    ldap_group_dn: { type: "string" },
    /** The earlier issuer or directory that the group belongs to. "" gives it to the one in use. */
    sampan_issuer: { type: "string", maxLength: 2048 },
  },
} as const;
export type ApiGroup = XStatic<typeof groupSchema>;

/** Go clients send 0 or "" for a field that was not set. */
export const groupRequestSchema = {
  type: "object",
  properties: groupSchema.properties,
} as const;
export type ApiGroupRequest = XStatic<typeof groupRequestSchema>;

const { ldap_group_dn: _, sampan_issuer: _issuer, ...foundProperties } = groupSchema.properties;

export const foundGroupSchema = { ...groupSchema, properties: foundProperties } as const;
export type ApiFoundGroup = XStatic<typeof foundGroupSchema>;
