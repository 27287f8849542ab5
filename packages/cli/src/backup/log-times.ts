// Reads and prints the times of a continuous backup, which are timestamps (TSOs) of its KV cluster.

import type { PointOptions, TimeRange } from "@sampan/backup/log";
import { parsePrintedDate } from "@sampan/env/parse";
import { expectParsed, invalidValue } from "../input.ts";

/** A TSO is the Unix time in milliseconds, followed by this many bits of a counter. */
const logicalBits = 18n;
const expected = 'a time such as "2026-01-31 08:00:00+01:00", a TSO or "latest"';

export type WantedTime = Pick<PointOptions, "to" | "isTimeOfDay">;

export function parseWantedTime(text: string): WantedTime {
  const trimmed = text.trim();
  if (trimmed.toLowerCase() === "latest") return { to: "latest" };
  if (/^\d{18,19}$/.test(trimmed)) return { to: BigInt(trimmed) };
  if (/^\d+$/.test(trimmed))
    throw invalidValue(text, "is not a TSO (write Unix seconds as @SECONDS)", expected);
  const timeMs = expectParsed(text, parsePrintedDate(text), expected);
  return { to: BigInt(timeMs) << logicalBits, isTimeOfDay: true };
}

export function formatTimestamp(timestamp: bigint): string {
  return new Date(Number(timestamp >> logicalBits)).toISOString();
}

/** Both results are accepted by `--to`. They are TSOs if the range has no whole millisecond. */
export function rangeJson({ from, to }: TimeRange): { readonly from: string; readonly to: string } {
  const first = (((from - 1n) >> logicalBits) + 1n) << logicalBits;
  if (first > to) return { from: `${from}`, to: `${to}` };
  return { from: formatTimestamp(first), to: formatTimestamp(to) };
}

/** Returns one line for each range. */
export function describeRanges(ranges: readonly TimeRange[]): string[] {
  if (ranges.length === 0) return ["no time can be restored with --to"];
  return ranges.map(rangeJson).map(({ from, to }) => `restorable from ${from} to ${to}`);
}
