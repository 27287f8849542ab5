// Garbage collection status and store checks, which Harbor's API does not have.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const gcStageSchema = {
  type: "object",
  required: ["links", "blobs", "manifests", "bytes", "complete"],
  properties: {
    links: { type: "integer" },
    blobs: { type: "integer" },
    manifests: { type: "integer" },
    /** The total size of the blobs. */
    bytes: { type: "integer" },
    /** False if counting stopped at its limit. */
    complete: { type: "boolean" },
    oldest: time,
  },
} as const;

export const gcStatusSchema = {
  type: "object",
  required: ["grace_seconds", "to_look_at", "young", "condemned"],
  properties: {
    grace_seconds: { type: "number" },
    to_look_at: gcStageSchema,
    young: gcStageSchema,
    condemned: gcStageSchema,
  },
} as const;
export type ApiGcStatus = XStatic<typeof gcStatusSchema>;

/** One page of a store check. */
export const storeCheckSchema = {
  type: "object",
  required: ["checked", "bytes", "findings", "next"],
  properties: {
    checked: { type: "integer" },
    bytes: { type: "integer" },
    findings: {
      type: "array",
      items: {
        type: "object",
        required: ["kind", "digest", "damage", "detail"],
        properties: {
          kind: { type: "string", enum: ["blob", "manifest", "record"] },
          /** Empty for a record that belongs to no blob or manifest. */
          digest: { type: "string" },
          damage: {
            type: "string",
            enum: ["missing", "wrong-size", "wrong-digest", "unreadable"],
          },
          detail: { type: "string" },
          /** True if no image has the content, not even in the recycle bin. It needs no repair. */
          unused: { type: "boolean" },
          /** True if the blob store is unavailable, refuses access or is empty. The content may be intact. */
          transient: { type: "boolean" },
        },
      },
    },
    /** For the query parameter `after` of the next page. */
    next: { type: ["string", "null"] },
  },
} as const;
export type ApiStoreCheck = XStatic<typeof storeCheckSchema>;
