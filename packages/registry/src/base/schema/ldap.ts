// Testing and searching an LDAP directory, and importing its users.

import type { XStatic } from "typebox/schema";

const text = { type: ["string", "null"], maxLength: 1024 } as const;

/** The settings to test. A field that is absent or null has its stored value. */
export const ldapPingRequestSchema = {
  type: ["object", "null"],
  properties: {
    ldap_url: { type: ["string", "null"], maxLength: 2048 },
    ldap_search_dn: text,
    /** If it is empty, the stored password is used, but only for the stored servers. */
    ldap_search_password: text,
    ldap_base_dn: text,
    ldap_filter: { type: ["string", "null"], maxLength: 4096 },
    ldap_uid: text,
    /** 0 for the base entry, 1 for its children, 2 for its subtree. */
    ldap_scope: { type: ["integer", "null"], minimum: 0, maximum: 2 },
    /** In seconds. 0 selects the stored `ldap_timeout`. */
    ldap_connection_timeout: { type: ["integer", "null"], minimum: 0, maximum: 60 },
    ldap_verify_cert: { type: ["boolean", "null"] },
    /** Harbor does not have this field. */
    ldap_start_tls: { type: ["boolean", "null"] },
  },
} as const;
export type ApiLdapPingRequest = XStatic<typeof ldapPingRequestSchema>;

export const ldapPingResultSchema = {
  type: "object",
  required: ["success"],
  properties: { success: { type: "boolean" }, message: { type: "string" } },
} as const;
export type ApiLdapPingResult = XStatic<typeof ldapPingResultSchema>;

export const ldapUserSchema = {
  type: "object",
  required: ["username", "realname", "email"],
  properties: {
    username: { type: "string" },
    realname: { type: "string" },
    email: { type: "string" },
  },
} as const;
export type ApiLdapUser = XStatic<typeof ldapUserSchema>;

/** A group in the directory, in the form of Harbor's UserGroup. It has no id in the registry. */
export const ldapGroupSchema = {
  type: "object",
  required: ["group_name", "group_type", "ldap_group_dn"],
  properties: {
    group_name: { type: "string" },
    group_type: { type: "integer" },
    ldap_group_dn: { type: "string" },
  },
} as const;
export type ApiLdapGroup = XStatic<typeof ldapGroupSchema>;

export const ldapImportUsersMax = 1000;

export const ldapImportRequestSchema = {
  type: "object",
  required: ["ldap_uid_list"],
  properties: {
    ldap_uid_list: {
      type: "array",
      maxItems: ldapImportUsersMax,
      items: { type: "string", maxLength: 255 },
    },
  },
} as const;
export type ApiLdapImportRequest = XStatic<typeof ldapImportRequestSchema>;

/** If some users were not imported, the response is a 404 with a list of these. */
export const ldapImportFailureSchema = {
  type: "object",
  required: ["uid", "error"],
  properties: { uid: { type: "string" }, error: { type: "string" } },
} as const;
export type ApiLdapImportFailure = XStatic<typeof ldapImportFailureSchema>;
