// Changes to CVE allowlists, and VEX documents. The schema of a whole allowlist is in project.ts.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";
import { allowlistReasonCharsMax } from "./project.ts";

/** Seconds since the epoch, up to the year 9999. Null means never. */
const expiry = { type: ["integer", "null"], minimum: 0, maximum: 253_402_300_799 } as const;
const id = { type: "string", maxLength: 64 } as const;

/** Everything that it omits is unchanged, so concurrent changes do not undo each other. */
export const allowlistChangeSchema = {
  type: "object",
  properties: {
    /** Adds entries, or updates those of the same id. An empty reason removes the reason. */
    add: {
      type: "array",
      maxItems: 1_000,
      items: {
        type: "object",
        required: ["cve_id"],
        properties: {
          cve_id: id,
          expires_at: expiry,
          reason: { type: "string", maxLength: allowlistReasonCharsMax },
        },
      },
    },
    remove: { type: "array", maxItems: 2_000, items: id },
    /** The expiry of the whole list. */
    expires_at: expiry,
  },
} as const;
export type ApiAllowlistChange = XStatic<typeof allowlistChangeSchema>;

/** An OpenVEX document. The handler validates its fields. */
export const vexRequestSchema = { type: "object", additionalProperties: true } as const;

export const vexDocumentSchema = {
  type: "object",
  required: ["id", "document_id", "author", "statements", "creator", "creation_time"],
  properties: {
    id: { type: "integer" },
    /** The document's `@id`. */
    document_id: { type: "string" },
    author: { type: "string" },
    /** The number of statements that have a usable product. */
    statements: { type: "integer" },
    creator: { type: "string" },
    creation_time: time,
    /** The products that were ignored. Only the response to an upload has this field. */
    warnings: { type: "array", items: { type: "string" } },
  },
} as const;
export type ApiVexDocument = XStatic<typeof vexDocumentSchema>;
