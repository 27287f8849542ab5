// Derives a roll-out's progress over time and its slowest nodes from its rows, when a page asks for them.

import type { PullState } from "../../wire/roll-out-messages.ts";
import { pullStates } from "../../wire/roll-out-messages.ts";
import type { NodeRow, RowCause } from "./node-rows.ts";

export type Reason = Exclude<RowCause, "none" | "network" | "client"> | "slow-link" | "slow-client";

export interface RankedRow extends NodeRow {
  readonly reason: Reason | null;
  readonly bytesPerSecond: number;
}

export interface Timeline extends Readonly<Record<PullState, number[]>> {
  readonly startMs: number;
  readonly stepMs: number;
}

const pointsMax = 120;
/** Every pull waits for something, so a short one is never called slow. */
const slowMsMin = 3_000;
/** A node is slow below this share of the median rate. */
const slowShare = 0.5;
/** A node is behind the others below this share of their median progress. */
const behindShare = 0.75;

/** Returns the rows by state, and the longest pull first. `nowMs` has the same base as their starts. */
export function rank(rows: readonly NodeRow[], nowMs: number): RankedRow[] {
  const timed = rows.map((row) => {
    const durationMs = row.state === "pulling" ? Math.max(nowMs - row.startMs, 0) : row.durationMs;
    return {
      ...row,
      durationMs,
      bytesPerSecond: (1000 * row.movedBytes) / Math.max(durationMs, 1),
    };
  });
  const receivers = timed.filter((row) => row.movedBytes > 0);
  const usual = median(receivers.map((row) => row.bytesPerSecond));
  const usualPercent = median(receivers.map((row) => row.percent));
  const availableMs = firstFullEndMs(receivers);
  // A node that begins early waits for pieces that nobody has yet, which lowers its rate too. So its link
  // is blamed only if others are well ahead, or if it went on for longer than a usual pull after the first
  // of them had everything.
  const lags = ({ durationMs, movedBytes, percent, startMs }: NodeRow): boolean =>
    percent < behindShare * usualPercent ||
    startMs + durationMs - availableMs >= Math.max((1000 * movedBytes) / usual, slowMsMin);
  const reasonOf = (row: (typeof timed)[number]): Reason | null => {
    const { bytesPerSecond, cause, durationMs } = row;
    if (cause !== "network" && cause !== "client") return cause === "none" ? null : cause;
    if (durationMs < slowMsMin) return null;
    const isSlow = bytesPerSecond < slowShare * usual;
    if (cause === "network") return isSlow && lags(row) ? "slow-link" : null;
    // A slow link can be told only by comparison, but a slow client also on its own.
    return isSlow || rows.length === 1 ? "slow-client" : null;
  };
  const order = ({ state }: NodeRow): number => pullStates.indexOf(state);
  return timed
    .map((row) => ({ ...row, reason: reasonOf(row) }))
    .sort((a, b) => order(a) - order(b) || b.durationMs - a.durationMs || a.node - b.node);
}

/**
 * Returns when the first node was done, or Infinity. It leaves out nodes that needed far fewer bytes than
 * the others, because they may have ended before the other layers could be had.
 */
function firstFullEndMs(rows: readonly NodeRow[]): number {
  const bytesMin = behindShare * median(rows.map((row) => row.movedBytes));
  return rows
    .filter((row) => row.state === "done" && row.movedBytes >= bytesMin)
    .reduce((first, row) => Math.min(first, row.startMs + row.durationMs), Infinity);
}

/** Of two middle values it returns the higher, so that one of two nodes can be the slow one. */
export function median(values: readonly number[]): number {
  return Float64Array.from(values).sort()[values.length >> 1] ?? 0;
}

/** Counts the nodes in each state from the first start to the last end. It takes rows from `rank`. */
export function timelineOf(rows: readonly RankedRow[]): Timeline {
  const startMs = rows.reduce((first, row) => Math.min(first, row.startMs), rows[0]?.startMs ?? 0);
  const spanMs = rows.reduce(
    (last, row) => Math.max(last, row.startMs + row.durationMs - startMs),
    0,
  );
  const stepMs = 1000 * Math.max(Math.ceil(spanMs / (pointsMax - 1) / 1000), 1);
  const pointOf = (ms: number): number => Math.max(Math.ceil((ms - startMs) / stepMs), 1);
  const length = Math.min(pointOf(startMs + spanMs) + 1, pointsMax);
  const zeros = (): number[] => new Array<number>(length).fill(0);
  const changes = { pulling: zeros(), failed: zeros(), done: zeros() };
  const add = (state: PullState, point: number, count: number): void => {
    const index = Math.min(point, length - 1);
    changes[state][index] = (changes[state][index] ?? 0) + count;
  };
  for (const row of rows) {
    const end = pointOf(row.startMs + row.durationMs);
    add("pulling", Math.min(Math.floor((row.startMs - startMs) / stepMs), end), 1);
    add("pulling", end, -1);
    add(row.state, end, 1);
  }
  for (const counts of Object.values(changes)) {
    for (let at = 1; at < length; at++) counts[at] = (counts[at] ?? 0) + (counts[at - 1] ?? 0);
  }
  return { startMs, stepMs, ...changes };
}
