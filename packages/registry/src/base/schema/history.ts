// The recent history of the registry, the swarm and the store, which Harbor's API does not have.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const historyParts = ["registry", "swarm", "store"] as const;
export type HistoryPart = (typeof historyParts)[number];

export const historySpans = ["hour", "day", "month"] as const;
export type HistorySpan = (typeof historySpans)[number];

const seriesSchema = {
  type: "object",
  required: ["name", "unit", "values"],
  properties: {
    name: { type: "string" },
    unit: {
      type: "string",
      enum: ["per-second", "bytes-per-second", "bytes", "seconds", "count"],
    },
    /** The mean of each step. A null is a gap. */
    values: { type: "array", items: { type: ["number", "null"] } },
  },
} as const;
export type ApiHistorySeries = XStatic<typeof seriesSchema>;

export const historySchema = {
  type: "object",
  required: ["span", "start_time", "step_seconds", "series"],
  properties: {
    span: { type: "string", enum: historySpans },
    /** The start of the first step. */
    start_time: time,
    step_seconds: { type: "integer" },
    /** Empty if the part does not run. */
    series: { type: "array", items: seriesSchema },
    /** The supernodes whose history is not included. */
    missing: {
      type: "array",
      items: {
        type: "object",
        required: ["url", "error"],
        properties: { url: { type: "string" }, error: { type: "string" } },
      },
    },
  },
} as const;
export type ApiHistory = XStatic<typeof historySchema>;

/** Converts a `HistoryView` of `@sampan/env/history`. */
export function formatHistory(view: {
  readonly span: HistorySpan;
  readonly startMs: number;
  readonly stepMs: number;
  readonly series: readonly ApiHistorySeries[];
}): ApiHistory {
  return {
    span: view.span,
    start_time: new Date(view.startMs).toISOString(),
    step_seconds: view.stepMs / 1000,
    series: [...view.series],
  };
}
