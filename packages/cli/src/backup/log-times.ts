// Reads and prints the times of a continuous backup, which are timestamps (TSOs) of its KV cluster.

import type { PointOptions, TimeRange } from "@sampan/backup/log";
import { tsoLogicalBits } from "@sampan/env/parse";
import type { Terminal } from "../terminal.ts";
import { readTime } from "../time-input.ts";

const expected = 'a time such as "2026-01-31 08:00:00+01:00" or "10m ago", a TSO or "latest"';

export type WantedTime = Pick<PointOptions, "to" | "isTimeOfDay">;

export function parseWantedTime(text: string, terminal: Terminal): WantedTime {
  if (text.trim().toLowerCase() === "latest") return { to: "latest" };
  const { ms, tso } = readTime(text, terminal, { expected });
  return tso === undefined ? { to: BigInt(ms) << tsoLogicalBits, isTimeOfDay: true } : { to: tso };
}

export function formatTimestamp(timestamp: bigint): string {
  return new Date(Number(timestamp >> tsoLogicalBits)).toISOString();
}

/** Both results are accepted by `--to`. They are TSOs if the range has no whole millisecond. */
export function rangeJson({ from, to }: TimeRange): { readonly from: string; readonly to: string } {
  const first = (((from - 1n) >> tsoLogicalBits) + 1n) << tsoLogicalBits;
  if (first > to) return { from: `${from}`, to: `${to}` };
  return { from: formatTimestamp(first), to: formatTimestamp(to) };
}

/** Returns one line for each range. */
export function describeRanges(ranges: readonly TimeRange[]): string[] {
  if (ranges.length === 0) return ["no time can be restored with --to"];
  return ranges.map(rangeJson).map(({ from, to }) => `restorable from ${from} to ${to}`);
}
