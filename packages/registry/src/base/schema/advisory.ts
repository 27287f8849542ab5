// The status and updates of the advisory feed, which Harbor's API does not have.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const advisoryEcosystemSchema = {
  type: "object",
  required: ["name", "state", "loaded", "advisories", "skipped", "releases"],
  properties: {
    /** The folder in the feed, such as `Debian` or `npm`. */
    name: { type: "string" },
    /** `missing`: the feed does not have the ecosystem. `off`: the settings prevent updates. */
    state: { type: "string", enum: ["queued", "updating", "ok", "failed", "missing", "off"] },
    /** True if scans can use the ecosystem, even if its last update failed. */
    loaded: { type: "boolean" },
    advisories: { type: "integer" },
    /** Records that could not be used, for example because they are damaged or too large. */
    skipped: { type: "integer" },
    /** The first of them, each as `ID: reason`. */
    skipped_examples: { type: "array", items: { type: "string" } },
    /** The releases that have advisories. */
    releases: { type: "array", items: { type: "string" } },
    /** The end of the last successful update. */
    update_time: time,
    /** The modification time of the newest record. */
    newest_record_time: time,
    /** The time up to which the data is known to be complete. */
    data_time: time,
    /** True if the data is older than `advisoryMaxAge`, which is a gap in reports. */
    stale: { type: "boolean" },
    /** The cause of the states `failed`, `missing` and `off`. */
    message: { type: "string" },
    progress: {
      type: "object",
      required: ["phase", "unit", "done", "total"],
      properties: {
        phase: { type: "string", enum: ["downloading", "reading", "storing"] },
        unit: { type: "string", enum: ["bytes", "records"] },
        done: { type: "integer" },
        total: { type: ["integer", "null"] },
      },
    },
  },
} as const;
export type ApiAdvisoryEcosystem = XStatic<typeof advisoryEcosystemSchema>;

export const advisoryStatusSchema = {
  type: "object",
  required: ["feed", "update_interval_seconds", "revision", "ecosystems"],
  properties: {
    /** The URL or directory, or `off`. */
    feed: { type: "string" },
    update_interval_seconds: { type: "number" },
    /** Increases whenever the stored advisories change. */
    revision: { type: "integer" },
    ecosystems: { type: "array", items: advisoryEcosystemSchema },
  },
} as const;
export type ApiAdvisoryStatus = XStatic<typeof advisoryStatusSchema>;

export const advisoryUpdateSchema = {
  type: "object",
  properties: {
    /** Loads these if necessary. By default, all ecosystems in the status are updated. */
    ecosystems: { type: "array", maxItems: 64, items: { type: "string", maxLength: 64 } },
    /** Reads all records, not only those that changed. */
    full: { type: "boolean" },
  },
} as const;
export type ApiAdvisoryUpdate = XStatic<typeof advisoryUpdateSchema>;

export const advisoryUpdateQueuedSchema = {
  type: "object",
  required: ["ecosystems"],
  properties: { ecosystems: { type: "array", items: { type: "string" } } },
} as const;
export type ApiAdvisoryUpdateQueued = XStatic<typeof advisoryUpdateQueuedSchema>;
