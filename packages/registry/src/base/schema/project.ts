// Projects.

import type { XStatic } from "typebox/schema";
import { flag, time } from "./api.ts";
import { systemPolicySchema } from "./system-policy.ts";

export const allowlistReasonCharsMax = 255;

/** The vulnerabilities that are ignored. */
export const cveAllowlistSchema = {
  type: "object",
  properties: {
    id: { type: "integer" },
    project_id: { type: "integer" },
    /** Seconds since the epoch. Absent if the list never expires. */
    expires_at: { type: ["integer", "null"] },
    items: {
      type: ["array", "null"],
      maxItems: 1_000,
      items: {
        type: "object",
        required: ["cve_id"],
        properties: { cve_id: { type: "string", maxLength: 64 } },
      },
    },
    /**
     * The entries that have an expiry of their own, which Harbor lacks. They are not among `items`,
     * because a client that does not know their expiry would write them back without it. They stay
     * if a request omits this field.
     */
    expiring_items: {
      type: "array",
      maxItems: 1_000,
      items: {
        type: "object",
        required: ["cve_id", "expires_at"],
        properties: {
          cve_id: { type: "string", maxLength: 64 },
          /** Seconds since the epoch, up to the year 9999. */
          expires_at: { type: "integer", minimum: 0, maximum: 253_402_300_799 },
        },
      },
    },
    /** Why entries are listed, which Harbor lacks. They stay if a request omits this field. */
    reasons: {
      type: "array",
      maxItems: 1_000,
      items: {
        type: "object",
        required: ["cve_id", "reason"],
        properties: {
          cve_id: { type: "string", maxLength: 64 },
          reason: { type: "string", maxLength: allowlistReasonCharsMax },
        },
      },
    },
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiCveAllowlist = XStatic<typeof cveAllowlistSchema>;

export const virtualMembersMax = 16;

export const projectSchema = {
  type: "object",
  required: ["project_id", "name", "owner_name", "creation_time", "update_time", "metadata"],
  properties: {
    project_id: { type: "integer" },
    name: { type: "string" },
    owner_id: { type: "integer" },
    owner_name: { type: "string" },
    creation_time: time,
    update_time: time,
    deleted: { type: "boolean" },
    repo_count: { type: "integer" },
    /** The upstream registry of a proxy cache project. Absent for other projects. */
    registry_id: { type: "integer" },
    /** Both are present if the proxy cache project answers for this host without its prefix. */
    mirror: { type: "boolean" },
    mirror_host: { type: "string" },
    /** The projects that a virtual project serves, in order. Absent for other projects. */
    virtual_members: { type: "array", items: { type: "string" } },
    /** Present if no administrator chose the name of an ordinary project other than `library`. */
    shared_name: { type: "boolean" },
    /** The caller's role. Absent if the caller is not a member. */
    current_user_role_id: { type: "integer" },
    current_user_role_ids: { type: "array", items: { type: "integer" } },
    metadata: {
      type: "object",
      required: ["public"],
      properties: { public: flag, internal: flag },
      additionalProperties: { type: "string" },
    },
    cve_allowlist: cveAllowlistSchema,
    /** Sampan only, and not in lists: the system's minimums, if any apply to the project. */
    minimums: systemPolicySchema,
  },
} as const;
export type ApiProject = XStatic<typeof projectSchema>;

const metadataRequestSchema = {
  type: ["object", "null"],
  additionalProperties: { type: ["string", "null"], maxLength: 1024 },
} as const;

/** The fields shared by create and update requests. */
const settings = {
  public: { type: ["boolean", "null"] },
  metadata: metadataRequestSchema,
  cve_allowlist: { ...cveAllowlistSchema, type: ["object", "null"] },
  storage_limit: { type: ["integer", "null"] },
  registry_id: { type: ["integer", "null"] },
  mirror: { type: ["boolean", "null"] },
  /** The default is the host of the upstream registry. */
  mirror_host: { type: ["string", "null"], maxLength: 255 },
  virtual_members: {
    type: ["array", "null"],
    maxItems: virtualMembersMax,
    items: { type: "string", maxLength: 255 },
  },
} as const;

export const projectRequestSchema = {
  type: "object",
  required: ["project_name"],
  properties: {
    project_name: { type: "string", maxLength: 255 },
    ...settings,
    /** Sampan only: the name counts as a user's choice, even if an administrator creates the project. */
    shared_name: { type: "boolean" },
    /** Sampan only: which of the system's defaults the project gets. Absent means all. */
    use_defaults: { type: "string", enum: ["all", "settings", "none"] },
  },
} as const;
export type ApiProjectRequest = XStatic<typeof projectRequestSchema>;

export const projectUpdateSchema = { type: "object", properties: settings } as const;
export type ApiProjectUpdate = XStatic<typeof projectUpdateSchema>;

export const projectDeletableSchema = {
  type: "object",
  required: ["deletable"],
  properties: { deletable: { type: "boolean" }, message: { type: "string" } },
} as const;
export type ApiProjectDeletable = XStatic<typeof projectDeletableSchema>;

const resourcesSchema = {
  type: "object",
  required: ["storage"],
  /** Bytes; -1: no limit. */
  properties: { storage: { type: "integer" } },
} as const;

/** Member counts and the quota are included only if the caller may read them. */
export const projectSummarySchema = {
  type: "object",
  required: ["repo_count"],
  properties: {
    repo_count: { type: "integer" },
    project_admin_count: { type: "integer" },
    maintainer_count: { type: "integer" },
    developer_count: { type: "integer" },
    guest_count: { type: "integer" },
    limited_guest_count: { type: "integer" },
    /** The members that have a custom role. Absent if there are none. */
    custom_role_count: { type: "integer" },
    quota: {
      type: "object",
      required: ["hard", "used"],
      properties: { hard: resourcesSchema, used: resourcesSchema },
    },
    /** The upstream registry of a proxy cache project, without its credentials. */
    registry: {
      type: "object",
      required: ["id", "name", "type", "url", "status"],
      properties: {
        id: { type: "integer" },
        name: { type: "string" },
        description: { type: "string" },
        type: { type: "string" },
        url: { type: "string" },
        insecure: { type: "boolean" },
        status: { type: "string" },
        creation_time: time,
        update_time: time,
      },
    },
  },
} as const;
export type ApiProjectSummary = XStatic<typeof projectSummarySchema>;

export const metadataSchema = {
  type: "object",
  additionalProperties: { type: "string", maxLength: 1024 },
} as const;
export type ApiMetadata = Readonly<Record<string, string>>;
