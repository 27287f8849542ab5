// The period and the size of a recycle bin.
//
//   GET /system/trash/status               ApiTrashStatus of all projects, including deleted ones
//   GET /projects/{project}/trash/status   ApiTrashStatus
//   GET /projects/{project}/trash/period   ApiTrashPeriod, without the cost of counting
//   GET /system/trash/period               the same of the system

import type { XStatic } from "typebox/schema";

/** The response to `GET /projects/{project}` has the project's `retention` in this header. */
export const trashRetentionHeader = "x-trash-retention";
/** This header has the part of that period that also holds on a full disk, or `off`. */
export const trashGuaranteeHeader = "x-trash-guarantee";

export const trashPeriodSchema = {
  type: "object",
  required: ["retention", "retention_seconds", "retention_source", "system_retention"],
  properties: {
    /** The period that applies to new deletions, such as `7d`, or `off`. */
    retention: { type: "string" },
    /** 0 if the bin is off. */
    retention_seconds: { type: "number" },
    /** The part of the period that also holds on a full disk. */
    guaranteed_seconds: { type: "number" },
    /** Only a registry of release 0.6.0 returns `upgrade`, for a bin that was never turned on. */
    retention_source: {
      type: "string",
      enum: ["proxy_cache", "project", "system", "server", "upgrade", "default"],
    },
    /** The period of a project that has none of its own. */
    system_retention: { type: "string" },
  },
} as const;
export type ApiTrashPeriod = XStatic<typeof trashPeriodSchema>;
export type TrashPeriodSource = ApiTrashPeriod["retention_source"];

export const trashStatusSchema = {
  type: "object",
  required: [...trashPeriodSchema.required, "entries", "size", "reclaimable_size", "complete"],
  properties: {
    ...trashPeriodSchema.properties,
    entries: { type: "integer" },
    /** The bytes that the entries refer to. A shared layer counts once. */
    size: { type: "integer" },
    /** The bytes that nothing else uses, which purging every entry would free. */
    reclaimable_size: { type: "integer" },
    /** False while a large bin is counted for the first time. The numbers are then lower bounds. */
    complete: { type: "boolean" },
  },
} as const;
export type ApiTrashStatus = XStatic<typeof trashStatusSchema>;
