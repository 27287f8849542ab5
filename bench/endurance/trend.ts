// Decides whether a process has grown in the second half of a run.

import { median } from "../harness/result.ts";

export const measures = ["heapBytes", "rssBytes", "descriptors", "storedBytes"] as const;
export type Measure = (typeof measures)[number];
export type Usage = Readonly<Record<Measure | "cpuSeconds", number>>;

export const growthPercentMax = 5;

export interface Trend {
  readonly measure: Measure;
  readonly middle: number;
  readonly end: number;
  readonly growthPercent: number;
  /** Null for stored bytes, which include the audit log and vary with compactions. */
  readonly isLevel: boolean | null;
}

/**
 * Compares the last fifth of each half of evenly spaced samples. It takes their medians, so that a
 * request in flight during one sample does not decide the result.
 */
export function trendsOf(samples: readonly Usage[]): Trend[] {
  const width = Math.ceil(samples.length / 10);
  return measures.map((measure) => {
    const values = samples.map((sample) => sample[measure]);
    const middle = median(values.slice(0, Math.floor(values.length / 2)).slice(-width));
    const end = median(values.slice(-width));
    const growthPercent = (100 * (end - middle)) / middle;
    const isLevel = measure === "storedBytes" ? null : growthPercent <= growthPercentMax;
    return { measure, middle, end, growthPercent, isLevel };
  });
}
