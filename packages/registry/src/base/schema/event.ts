// The audit log.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

/** The log can be written only with these terms, and the filters of the portal and the CLI offer them all. */
export const auditResourceTypes = [
  "access-token",
  "artifact",
  "artifact-label",
  "backup",
  "block",
  "configuration",
  "cve-allowlist",
  "health-finding",
  "health-mute",
  "immutable-tag",
  "job",
  "key",
  "label",
  "member",
  "preheat-instance",
  "preheat-policy",
  "project",
  "pull-policy",
  "quota",
  "registry",
  "replication",
  "replication-policy",
  "repository",
  "request",
  "retention-policy",
  "robot",
  "role",
  "scanner",
  "schedule",
  "system-policy",
  "tag",
  "trusted-signer",
  "user",
  "user-group",
  "vex-document",
  "webhook-policy",
  "workload-identity",
] as const;
export type AuditResourceType = (typeof auditResourceTypes)[number];

export const auditOperations = [
  "create",
  "update",
  "delete",
  "purge",
  "pull",
  "scan",
  "replicate",
  "retention",
  "login",
  "logout",
  "enable",
  "disable",
  "stop",
  "pause",
  "resume",
  "redeliver",
  "skip",
  "warn",
  "exceed",
  "fail",
] as const;
export type AuditOperation = (typeof auditOperations)[number];

const changeSchema = {
  type: "object",
  required: ["field"],
  properties: { field: { type: "string" }, old: { type: "string" }, new: { type: "string" } },
} as const;

/** Formats a change on one line. Text with spaces is quoted, so that it cannot pass for another change. */
export function changeText(change: XStatic<typeof changeSchema>): string {
  const shown = (text: string | undefined): string => {
    if (text === undefined) return "(none)";
    return /^[("]|[\s\p{Cc}]/u.test(text) ? JSON.stringify(text) : text;
  };
  const old = change.old === undefined ? "" : `${shown(change.old)} -> `;
  return `${shown(change.field)}: ${old}${shown(change.new)}`;
}

export const eventSchema = {
  type: "object",
  required: ["id", "username", "resource", "resource_type", "operation", "op_time"],
  properties: {
    id: { type: "integer" },
    username: { type: "string" },
    resource: { type: "string" },
    resource_type: { type: "string" },
    operation: { type: "string" },
    operation_description: { type: "string" },
    operation_result: { type: "boolean" },
    op_time: time,
    /** A Sampan extension: what exactly happened, such as `new secret`. */
    details: { type: "string" },
    /** The last three are Sampan extensions, and depend on the reader's permissions. */
    client_address: { type: "string" },
    credential: { type: "string" },
    changes: { type: "array", items: changeSchema },
  },
} as const;
export type ApiEvent = XStatic<typeof eventSchema>;

/** An event type of the audit log. */
export const eventTypeSchema = {
  type: "object",
  required: ["event_type"],
  properties: { event_type: { type: "string" } },
} as const;

export const auditCheckSchema = {
  type: "object",
  required: ["checked", "last", "done", "broken"],
  properties: {
    checked: { type: "integer" },
    /** Pass it as `after` for the next page, or save it to compare with a later check. */
    last: {
      anyOf: [
        {
          type: "object",
          required: ["seq", "hash"],
          properties: { seq: { type: "integer" }, hash: { type: "string" } },
        },
        { type: "null" },
      ],
    },
    done: { type: "boolean" },
    /** The first event that is missing or altered. */
    broken: { type: ["integer", "null"] },
  },
} as const;
export type ApiAuditCheck = XStatic<typeof auditCheckSchema>;
