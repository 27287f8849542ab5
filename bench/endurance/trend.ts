// Decides whether a process keeps growing.

import { median } from "../harness/result.ts";

export const measures = [
  "heapBytes",
  "bufferBytes",
  "nativeBytes",
  "otherBytes",
  "descriptors",
] as const;
export type Measure = (typeof measures)[number];
export type Usage = Readonly<Record<Measure | "rssBytes" | "atSeconds", number>>;

/** The growth that is allowed in a minute. In that time, the bursts make about 250 requests of each kind. */
const limits: Record<Measure, (first: readonly Usage[]) => number> = {
  heapBytes: () => 30_000,
  nativeBytes: () => 45_000,
  // Pools grow by whole buffers of up to several megabytes.
  bufferBytes: () => 100_000,
  otherBytes: (first) => 0.002 * levelOf(first, "rssBytes"),
  descriptors: (first) => 0.002 * levelOf(first, "descriptors"),
};

/** The first three parts of a run warm the servers up. */
const partsCount = 9;
const judgedPartsCount = 6;

export interface Trend {
  readonly measure: Measure;
  /** The levels in the first and the last of the judged parts. */
  readonly first: number;
  readonly last: number;
  readonly growthPerMinute: number;
  readonly limitPerMinute: number;
  readonly isLevel: boolean;
}

/**
 * A leak raises the level from each part of a run to the next. A module that loads late or a pool that
 * grows raises it once, which the median of the rises ignores. A level that only swings ends where it
 * began, which their mean shows. So the growth is the smaller of the two.
 */
export function trendsOf(samples: readonly Usage[]): Trend[] {
  const edgeOf = (part: number) => Math.floor((part * samples.length) / partsCount);
  const parts = Array.from({ length: partsCount }, (_, part) =>
    samples.slice(edgeOf(part), edgeOf(part + 1)),
  ).slice(-judgedPartsCount);
  const seconds = parts.map((part) => levelOf(part, "atSeconds"));
  const partMinutes = meanRise(seconds) / 60;
  return measures.map((measure) => {
    const levels = parts.map((part) => levelOf(part, measure));
    const [first = Number.NaN, last = Number.NaN] = [levels[0], levels.at(-1)];
    const rises = levels.slice(1).map((level, at) => level - (levels[at] ?? Number.NaN));
    const growthPerMinute = Math.min(median(rises), meanRise(levels)) / partMinutes;
    const limitPerMinute = limits[measure](parts[0] ?? []);
    const isLevel = growthPerMinute <= limitPerMinute;
    return { measure, first, last, growthPerMinute, limitPerMinute, isLevel };
  });
}

/** Returns the lower quartile, because background work adds to many samples. */
function levelOf(samples: readonly Usage[], field: keyof Usage): number {
  const values = samples.map((sample) => sample[field]).sort((a, b) => a - b);
  return values[Math.floor(values.length / 4)] ?? Number.NaN;
}

function meanRise(values: readonly number[]): number {
  return ((values.at(-1) ?? Number.NaN) - (values[0] ?? Number.NaN)) / (values.length - 1);
}
