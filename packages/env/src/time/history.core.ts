// What an installation knows about its wall clock, and which times it believes as a result.
//
// A leap is a step of the wall clock that the monotonic clock does not share. The time between two runs
// is one too, because a machine that was off looks the same as one that boots with a wrong clock.
// A leap is in doubt until it has held for a day of running time, is confirmed, or is taken back.
// A day says nothing about the times from before a leap, because the clock may have been late until then.
// Where an administrator can confirm the clock, those from before a large leap stay in doubt until then.

/** A smaller step, or a smaller difference between hosts, is ignored. */
export const skewMsMax = 60_000;
export const leapHoldMs = 24 * 3_600_000;
/** A long weekend. */
export const usualDowntimeMsMax = 4 * 86_400_000;
/** No installation is older. A clock that shows an earlier time has not been set. */
export const earliestTimeMs = Date.UTC(2023, 0, 1);
/** Beyond this, two old leaps are merged, and an old correction is forgotten. */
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
  /** The clock was late by `atMs - endMs` throughout, so each time can be corrected by itself. */
  readonly isSteady?: boolean;
  /** It stands for a large leap, which may as well have been downtime. A confirmation removes it. */
  readonly isUnconfirmed?: boolean;
}

/** Stored as JSON. */
export interface ClockHistory {
  /** The last reading of the clock. */
  readonly seenMs: number;
  /** The leaps in doubt, oldest first. All have the same direction. */
  readonly leaps: readonly Leap[];
  readonly corrections: readonly Correction[];
}

export function newHistory(nowMs: number): ClockHistory {
  return { seenMs: nowMs, leaps: [], corrections: [] };
}

export function isClockHistory(value: unknown): value is ClockHistory {
  const { seenMs, leaps, corrections } = Object(value);
  const allHave = (list: unknown, names: readonly string[]): boolean =>
    Array.isArray(list) &&
    list.length <= entriesMax &&
    list.every((each) => names.every((name) => Number.isFinite(each?.[name])));
  return (
    Number.isFinite(seenMs) &&
    allHave(leaps, ["toMs", "byMs", "heldMs"]) &&
    allHave(corrections, ["startMs", "endMs", "atMs"])
  );
}

export function timesAgree(aMs: number, bMs: number): boolean {
  return Math.abs(aMs - bMs) <= skewMsMax;
}

export function totalLeapMs(leaps: readonly Leap[]): number {
  return leaps.reduce((sum, leap) => sum + leap.byMs, 0);
}

/** Adds a reading of the clock. `elapsedMs` is the monotonic time since the last, or null at a start. */
export function withReading(
  history: ClockHistory,
  nowMs: number,
  elapsedMs: number | null,
): ClockHistory {
  const ranMs = elapsedMs ?? 0;
  const seenMs = history.seenMs + ranMs;
  const { corrections } = history;
  const leaps = history.leaps
    .map((leap) => ({ ...leap, heldMs: leap.heldMs + ranMs }))
    .filter((leap) => leap.heldMs < leapHoldMs);
  if (timesAgree(nowMs, seenMs)) return { seenMs: nowMs, leaps, corrections };
  const byMs = Math.round(nowMs - seenMs);
  return {
    seenMs: nowMs,
    leaps: withLeap(leaps, { toMs: nowMs, byMs, heldMs: 0, isAtStart: elapsedMs === null }),
    corrections: correctionsBy({ seenMs, leaps, corrections }, nowMs).reduce(
      withCorrection,
      corrections,
    ),
  };
}

/** Returns the corrections for the large leaps that `elapsedMs` of running time take out of doubt. */
export function unconfirmedAfter({ leaps }: ClockHistory, elapsedMs: number): Correction[] {
  return (
    leaps
      .filter(({ byMs, heldMs }) => byMs > usualDowntimeMsMax && heldMs + elapsedMs >= leapHoldMs)
      .map(({ toMs, byMs }) => ({
        startMs: earliestTimeMs,
        endMs: toMs - byMs,
        atMs: toMs,
        isSteady: true,
        isUnconfirmed: true,
      }))
      // The times of a clock that was not set are corrected anyway.
      .filter(({ startMs, endMs }) => endMs > startMs + skewMsMax)
  );
}

export function withoutUnconfirmed(all: readonly Correction[]): readonly Correction[] {
  return all.filter(({ isUnconfirmed }) => isUnconfirmed !== true);
}

/** A leap takes back those in the other direction, newest first. Only what remains is in doubt. */
function withLeap(leaps: readonly Leap[], leap: Leap): readonly Leap[] {
  const last = leaps.at(-1);
  if (last === undefined || last.byMs > 0 === leap.byMs > 0) {
    const [first, second, third, ...rest] = leaps;
    if (leaps.length < entriesMax || !first || !second || !third) return [...leaps, leap];
    // A merged leap is as young as its later part, so the oldest stays apart until it has held.
    return [first, { ...third, byMs: second.byMs + third.byMs }, ...rest, leap];
  }
  const byMs = last.byMs + leap.byMs;
  const earlier = leaps.slice(0, -1);
  if (Math.abs(byMs) <= skewMsMax) return earlier;
  const larger = Math.abs(last.byMs) > Math.abs(leap.byMs) ? last : leap;
  return withLeap(earlier, { ...leap, byMs, isAtStart: larger.isAtStart });
}

/** Returns the times that were wrong if the step from `seenMs` to `atMs` is a correction. */
function correctionsBy({ seenMs, leaps, corrections }: ClockHistory, atMs: number): Correction[] {
  const endMs = Math.round(seenMs);
  if (atMs < endMs) {
    // If this takes back a leap, the clock never showed the times that the leap skipped.
    const last = leaps.at(-1);
    const isUndone = last !== undefined && timesAgree(last.byMs, endMs - atMs);
    return [{ startMs: isUndone ? Math.max(last.toMs, atMs) : atMs, endMs, atMs }];
  }
  if (endMs < earliestTimeMs) return [{ startMs: 0, endMs, atMs }];
  const stepsBack = corrections.filter(
    (each) => each.isSteady !== true && each.startMs === each.atMs && each.atMs <= endMs,
  );
  // The clock returns to times that it had left by going back, so it may have been behind since then.
  const left = stepsBack.filter((each) => endMs < each.endMs && each.endMs <= atMs + skewMsMax);
  if (left.length > 0)
    return [{ startMs: Math.min(...left.map((each) => each.atMs)), endMs, atMs }];
  // A clock that was behind for longer than its error has passed those times already.
  const [first] = leaps;
  if (first !== undefined && first.byMs < 0) {
    const startMs = Math.min(...leaps.map((leap) => leap.toMs));
    return [{ startMs, endMs, atMs: Math.min(atMs, endMs - totalLeapMs(leaps)), isSteady: true }];
  }
  const undone = stepsBack.findLast((each) => timesAgree(each.endMs - each.atMs, atMs - endMs));
  return undone === undefined ? [] : [{ startMs: undone.atMs, endMs, atMs, isSteady: true }];
}

const lateMsOf = ({ atMs, endMs }: Correction): number => atMs - endMs;

function covers({ startMs, endMs }: Correction, ms: number): boolean {
  return startMs - skewMsMax <= ms && ms <= endMs + skewMsMax;
}

/** Forgets the smallest error of the older half. A clock that was not set shows in its times anyway. */
function withRoom(all: readonly Correction[]): readonly Correction[] {
  if (all.length < entriesMax) return all;
  const errorsMs = all
    .slice(0, entriesMax / 2)
    .map((each) =>
      Math.min(each.atMs, each.endMs) < earliestTimeMs ? 0 : Math.abs(lateMsOf(each)),
    );
  return all.toSpliced(errorsMs.indexOf(Math.min(...errorsMs)), 1);
}

/** Merges it with one of the same error, so that a lasting error or many witnesses need one entry. */
export function withCorrection(
  all: readonly Correction[],
  added: Correction,
): readonly Correction[] {
  const same = all.find(
    (each) =>
      each.isSteady === added.isSteady &&
      each.isUnconfirmed === added.isUnconfirmed &&
      timesAgree(lateMsOf(each), lateMsOf(added)) &&
      (each.isSteady === true
        ? covers(each, added.startMs) || covers(added, each.startMs)
        : each.startMs === added.startMs),
  );
  if (same === undefined) return [...withRoom(all), added];
  const startMs = Math.min(same.startMs, added.startMs);
  const endMs = Math.max(same.endMs, added.endMs);
  const atMs = Math.max(same.atMs, added.atMs);
  return [...all.filter((each) => each !== same), { ...added, startMs, endMs, atMs }];
}

/** The present without the forward leaps in doubt that came after `afterMs`. */
export function earliestNow({ seenMs, leaps }: ClockHistory, afterMs = 0): number {
  return seenMs - totalLeapMs(leaps.filter((leap) => leap.byMs > 0 && leap.toMs > afterMs));
}

/** The latest moment at which the clock can have shown `storedMs`, or null if none is plausible. */
export function latestMoment(history: ClockHistory, storedMs: number): number | null {
  const corrected = history.corrections
    .filter((each) => covers(each, storedMs))
    .map((each) => (each.isSteady === true ? storedMs + lateMsOf(each) : each.atMs));
  const plausible = [storedMs, ...corrected].filter(
    (ms) => earliestTimeMs <= ms && ms <= history.seenMs + skewMsMax,
  );
  return plausible.length === 0 ? null : Math.max(...plausible);
}
