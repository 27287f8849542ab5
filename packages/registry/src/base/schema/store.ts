// A key-value cluster's sites, moves, traffic and backups, which Harbor's API does not have.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const integer = { type: "integer" } as const;
const number = { type: "number" } as const;
const integers = { type: "array", items: integer } as const;

/** The stores that have one `zone` label. */
export const kvSiteSchema = {
  type: "object",
  required: ["name", "stores", "stores_up", "regions", "leaders"],
  properties: {
    /** Empty for the stores that have no zone. */
    name: text,
    stores: integers,
    stores_up: integer,
    /** Counts each replica. */
    regions: integer,
    leaders: integer,
    /** The sum of its stores' `bytes`. Absent if PD does not report them. */
    bytes: integer,
  },
} as const;
export type ApiKvSite = XStatic<typeof kvSiteSchema>;

const storeMoveSchema = {
  type: "object",
  required: ["store_id", "kind", "left"],
  properties: {
    store_id: integer,
    /**
     * `removing`: its regions move away, because it was removed or has been down for too long.
     * `evicting`: its leaders move away. `filling`: it is receiving its share of the regions.
     */
    kind: { type: "string", enum: ["removing", "evicting", "filling"] },
    /** Leaders if the kind is `evicting`, and otherwise regions. An estimate for `filling`. */
    left: integer,
    /** Absent for `evicting`. */
    bytes_left: integer,
    /** From the rate of the last five minutes. Absent if nothing has moved in that time. */
    seconds_left: integer,
    /** The number of stores on other hosts that must be started before `removing` can finish. */
    stores_needed: integer,
  },
} as const;
export type ApiKvStoreMove = XStatic<typeof storeMoveSchema>;

const regionMoveSchema = {
  type: "object",
  required: ["region_id", "kind", "bytes"],
  properties: {
    region_id: integer,
    /** `copy` sends a replica, `peers` changes or removes one, and `leader` transfers the leadership. */
    kind: { type: "string", enum: ["copy", "peers", "leader", "split", "merge"] },
    /** The store that loses the replica or the leadership, if that is known yet. */
    from_store: integer,
    to_store: integer,
    /** The region's size. */
    bytes: integer,
  },
} as const;
export type ApiKvRegionMove = XStatic<typeof regionMoveSchema>;

export const kvMovesSchema = {
  type: "object",
  required: ["stores", "regions", "region_count"],
  properties: {
    stores: { type: "array", items: storeMoveSchema },
    /** At most 100 of the `region_count` regions that have a running operator. */
    regions: { type: "array", items: regionMoveSchema },
    region_count: integer,
  },
} as const;
export type ApiKvMoves = XStatic<typeof kvMovesSchema>;

export const heatFigures = ["written_bytes", "read_bytes", "writes", "reads"] as const;
export type HeatFigure = (typeof heatFigures)[number];
/** An hour has 60 columns of a minute, and a day 96 of 15 minutes. */
export const heatSpans = ["hour", "day"] as const;
export type HeatSpan = (typeof heatSpans)[number];

const keySchema = {
  type: "object",
  required: ["text"],
  properties: {
    /** ASCII, with other bytes as `\xNN`. It ends with `…` if it is cut. Empty for either end of all keys. */
    text,
    /** Present for a key of an API V2 keyspace. `text` is then the part after the keyspace's prefix. */
    keyspace_id: integer,
    /** The keyspace's name, which commands take, if PD knows it. */
    keyspace: text,
    /** True for a key in the raw part of its keyspace. */
    raw: { type: "boolean" },
    /** Present for TiDB's keys, as 64-bit numbers in decimal. */
    table_id: text,
    index_id: text,
    row_id: text,
  },
} as const;
export type ApiKvKey = XStatic<typeof keySchema>;

const heatRangeSchema = {
  type: "object",
  required: ["region_ids"],
  properties: {
    /** Both are absent if keys are hidden. The end is excluded. */
    start_key: keySchema,
    end_key: keySchema,
    /** The first few regions that have these keys now. */
    region_ids: integers,
    /** True if the range has further regions. */
    more_regions: { type: "boolean" },
    /** The stores that lead those of `region_ids`. */
    leader_stores: integers,
    /** With API V2, the first few raw and transactional parts of keyspaces that the range overlaps. */
    keyspaces: {
      type: "array",
      items: {
        type: "object",
        required: ["id", "name", "raw"],
        properties: { id: integer, name: text, raw: { type: "boolean" } },
      },
    },
    more_keyspaces: { type: "boolean" },
  },
} as const;
export type ApiKvHeatRange = XStatic<typeof heatRangeSchema>;

const hotRangeSchema = {
  type: "object",
  required: ["range", "peak", "average", "latest"],
  properties: {
    /** An index into `ranges`. */
    range: integer,
    /** The highest column, the mean of the columns that are not gaps, and the last of those. */
    peak: number,
    average: number,
    latest: number,
  },
} as const;
export type ApiKvHotRange = XStatic<typeof hotRangeSchema>;

/**
 * Stores report the traffic of each 10 s when that time is over, and PD adds up the reports every 10 s.
 * New traffic therefore shows within 20 s.
 * The last column is still filling. A range is never narrower than a region was.
 */
export const kvHeatMapSchema = {
  type: "object",
  required: ["figure", "span", "start_time", "step_seconds", "ranges", "columns", "hottest"],
  properties: {
    figure: { type: "string", enum: heatFigures },
    span: { type: "string", enum: heatSpans },
    /** The start of the first column. */
    start_time: time,
    step_seconds: integer,
    /** At most 128, in key order. Together they cover all keys. */
    ranges: { type: "array", items: heatRangeSchema },
    /** The oldest is first. Each has a rate per second for each range. It is empty if PD recorded nothing. */
    columns: { type: "array", items: { type: "array", items: number } },
    /** At most 10 ranges that had traffic, the highest peak first. */
    hottest: { type: "array", items: hotRangeSchema },
  },
} as const;
export type ApiKvHeatMap = XStatic<typeof kvHeatMapSchema>;

const timeRangeSchema = {
  type: "object",
  required: ["from", "to"],
  properties: { from: time, to: time },
} as const;

const backupLogSchema = {
  type: "object",
  required: ["state", "checkpoint_time", "lag_seconds"],
  properties: {
    /** `stopped`: its process no longer reports. `broken`: garbage collection has passed its checkpoint. */
    state: { type: "string", enum: ["running", "paused", "failing", "stopped", "broken"] },
    /** The log has every commit up to this time. */
    checkpoint_time: time,
    lag_seconds: integer,
    /** Absent if names are hidden. */
    error: text,
  },
} as const;

const kvBackupSchema = {
  type: "object",
  required: ["kind", "ranges", "full_backups"],
  properties: {
    /** `sampan` is a destination of `sampan kv backup`, and `br` a task of `br log`. */
    kind: { type: "string", enum: ["sampan", "br"] },
    /** The destination, without credentials, or the task. Absent if names are hidden. */
    name: text,
    /**
     * Any time in these ranges can be restored. At most the newest 50, the oldest first. BR also needs a full
     * backup from within the range, of which PD knows nothing.
     */
    ranges: { type: "array", items: timeRangeSchema },
    /** The times of at most the newest 50 full backups, the oldest first. */
    full_backups: { type: "array", items: time },
    /** When a backup last listed the destination. Absent for BR, and for a backup before release 0.6.0. */
    listed_time: time,
    /** Absent unless a continuous backup or BR's task exists. */
    log: backupLogSchema,
  },
} as const;
export type ApiKvBackup = XStatic<typeof kvBackupSchema>;

export const kvRestoreTimesSchema = {
  type: "object",
  required: ["backups"],
  properties: { backups: { type: "array", items: kvBackupSchema } },
} as const;
export type ApiKvRestoreTimes = XStatic<typeof kvRestoreTimesSchema>;
