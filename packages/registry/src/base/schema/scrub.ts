// The settings and the progress of the scrub, which Harbor's API does not have.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const depth = { type: "string", enum: ["full", "size"] } as const;

const passSchema = {
  type: "object",
  required: ["reason", "depth", "start_time", "checked", "bytes", "damaged", "skipped"],
  properties: {
    reason: { type: "string", enum: ["schedule", "request", "recovery"] },
    depth,
    start_time: time,
    end_time: time,
    checked: { type: "integer" },
    /** The total size of what was checked. */
    bytes: { type: "integer" },
    damaged: { type: "integer" },
    /** The blobs and manifests for which the blob store stayed unavailable. */
    skipped: { type: "integer" },
  },
} as const;

export const scrubSchema = {
  type: "object",
  required: ["interval_seconds", "bytes_per_second", "depth"],
  properties: {
    /** It is 0 if no scrub is scheduled. */
    interval_seconds: { type: "integer" },
    bytes_per_second: { type: "integer" },
    depth,
    running: passSchema,
    last: passSchema,
    next_time: time,
  },
} as const;
export type ApiScrub = XStatic<typeof scrubSchema>;
