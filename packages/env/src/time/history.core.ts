// What an installation knows about its wall clock, and which times it believes as a result.
//
// A leap is a step of the wall clock that the monotonic clock does not share. The time between two runs
// is one too, because a machine that was off looks the same as one that boots with a wrong clock.
// A leap is in doubt until it has held for a day of running time, is confirmed, or is taken back.

/** A smaller step, or a smaller difference between hosts, is ignored. */
export const skewMsMax = 60_000;
export const leapHoldMs = 24 * 3_600_000;
/** No installation is older. A clock that shows an earlier time has not been set. */
export const earliestTimeMs = Date.UTC(2023, 0, 1);
/** Beyond this, the two oldest leaps are merged, and the oldest correction is forgotten. */
const entriesMax = 32;

export interface Leap {
  /** What the clock showed after the leap. */
  readonly toMs: number;
  /** Negative for a leap back. */
  readonly byMs: number;
  /** The running time since the leap. */
  readonly heldMs: number;
  /** It happened between two runs. */
  readonly isAtStart: boolean;
}

/** A stored time in [startMs, endMs] may come from a clock that was wrong until `atMs`. */
export interface Correction {
  readonly startMs: number;
  readonly endMs: number;
  readonly atMs: number;
}

/** Stored as JSON. */
export interface ClockHistory {
  /** The installation wrote no right time before this one. */
  readonly sinceMs: number;
  /** The last reading of the clock. */
  readonly seenMs: number;
  /** The leaps in doubt, oldest first. All have the same direction. */
  readonly leaps: readonly Leap[];
  readonly corrections: readonly Correction[];
}

export function newHistory(nowMs: number, sinceMs = earliestTimeMs): ClockHistory {
  return { sinceMs: Math.max(sinceMs, earliestTimeMs), seenMs: nowMs, leaps: [], corrections: [] };
}

/** Adds a reading of the clock. `elapsedMs` is the monotonic time since the last, or null at a start. */
export function withReading(
  history: ClockHistory,
  nowMs: number,
  elapsedMs: number | null,
): ClockHistory {
  const ranMs = elapsedMs ?? 0;
  const seenMs = history.seenMs + ranMs;
  const leaps = history.leaps.map((leap) => ({ ...leap, heldMs: leap.heldMs + ranMs }));
  const aged = accept({ ...history, seenMs, leaps }, (leap) => leap.heldMs >= leapHoldMs);
  const byMs = Math.round(nowMs - seenMs);
  if (Math.abs(byMs) <= skewMsMax) return { ...aged, seenMs: nowMs };
  return {
    sinceMs: aged.sinceMs,
    seenMs: nowMs,
    leaps: withLeap(aged.leaps, { toMs: nowMs, byMs, heldMs: 0, isAtStart: elapsedMs === null }),
    corrections: [...aged.corrections, ...correctionsBy(aged, nowMs)].slice(-entriesMax),
  };
}

/** Ends the doubt about some leaps. If the clock went back, the installation is older than it seemed. */
export function accept(history: ClockHistory, isRight: (leap: Leap) => boolean): ClockHistory {
  const times = history.leaps.filter(isRight).map((leap) => leap.toMs);
  const sinceMs = Math.min(history.sinceMs, ...times.filter((ms) => ms >= earliestTimeMs));
  return { ...history, sinceMs, leaps: history.leaps.filter((leap) => !isRight(leap)) };
}

/** A leap takes back those in the other direction, newest first. Only what remains is in doubt. */
function withLeap(leaps: readonly Leap[], leap: Leap): readonly Leap[] {
  const last = leaps.at(-1);
  if (last === undefined || last.byMs > 0 === leap.byMs > 0) {
    const [first, second, ...rest] = leaps;
    if (leaps.length < entriesMax || !first || !second) return [...leaps, leap];
    return [{ ...second, byMs: first.byMs + second.byMs }, ...rest, leap];
  }
  const byMs = last.byMs + leap.byMs;
  const earlier = leaps.slice(0, -1);
  return Math.abs(byMs) <= skewMsMax ? earlier : withLeap(earlier, { ...leap, byMs });
}

/** Returns the times that were wrong if the step from `seenMs` to `atMs` is a correction. */
function correctionsBy({ seenMs, corrections }: ClockHistory, atMs: number): Correction[] {
  const endMs = Math.round(seenMs);
  if (atMs < endMs) return [{ startMs: atMs, endMs, atMs }];
  if (endMs < earliestTimeMs) return [{ startMs: 0, endMs, atMs }];
  // The clock returns to times that it had left by going back, so it may have been behind since then.
  const left = corrections.filter(
    (each) => each.atMs <= endMs && endMs < each.endMs && each.endMs <= atMs + skewMsMax,
  );
  if (left.length === 0) return [];
  return [{ startMs: Math.min(...left.map((each) => each.atMs)), endMs, atMs }];
}

/** The present if every leap in doubt is judged in favour of keeping data. */
export function earliestNow({ seenMs, leaps }: ClockHistory): number {
  return seenMs - leaps.reduce((sum, leap) => sum + Math.max(leap.byMs, 0), 0);
}

/** The latest moment at which the clock can have shown `storedMs`, or null if none is plausible. */
export function latestMoment(history: ClockHistory, storedMs: number): number | null {
  const corrected = history.corrections
    .filter(
      ({ startMs, endMs }) => startMs - skewMsMax <= storedMs && storedMs <= endMs + skewMsMax,
    )
    .map(({ atMs }) => atMs);
  // After a leap back, the start of the installation may itself lie in the future.
  const sinceMs = accept(history, () => true).sinceMs;
  const plausible = [storedMs, ...corrected].filter(
    (ms) => sinceMs - skewMsMax <= ms && ms <= history.seenMs + skewMsMax,
  );
  return plausible.length === 0 ? null : Math.max(...plausible);
}
