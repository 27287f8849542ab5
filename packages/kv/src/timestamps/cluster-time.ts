// The time by which a store or PD sets and judges expiries.
//
// It is the time that the stores agree on (pd/clock-votes.ts), carried on by the monotonic clock. A node
// that knows no such time uses its own clock without the leaps that are in doubt. The exception is the
// time that it seems to have been off: that counts at once, but nothing is deleted because of it.
// Timestamps cannot serve here, because they stay ahead once they have followed a wrong clock.

import {
  type Clock,
  type ClockHistory,
  earliestTimeMs,
  IoError,
  isClockHistory,
  type Leap,
  leapHoldMs,
  skewMsMax,
  type TrustedTime,
  totalLeapMs,
  trustedTime,
} from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Engine } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";

/** Short enough that a quick restart is no leap. */
const saveIntervalMs = 30_000;
/** A leap that has held this long will probably be accepted. */
const leapLikelyMs = 3_600_000;
/** For this long, a reading of the node's own clock is carried on by the monotonic clock. */
const readingMsMax = 100;

interface Reading {
  readonly timeMs: number;
  readonly monotonicMs: number;
}

interface SavedHistory extends ClockHistory {
  /** The running time that the history covers. */
  readonly watchedMs?: unknown;
}

export class ClusterTime {
  readonly #clock: Clock;
  readonly #engine: Engine;
  readonly #key: Buffer;
  readonly #own: TrustedTime;
  /** The monotonic time at which the history would have begun if the node had never stopped. */
  #watchedSinceMs: number;
  #ownReading: Reading | null = null;
  #agreed: Reading | null = null;

  private constructor(clock: Clock, engine: Engine, key: Buffer) {
    this.#clock = clock;
    this.#engine = engine;
    this.#key = key;
    this.#watchedSinceMs = clock.monotonic();
    // A separate judge, because other parts of the process resume histories of their own.
    this.#own = trustedTime({ now: () => clock.now(), monotonic: () => clock.monotonic() });
  }

  /**
   * The clock's history is kept under `key` in the raft column family. If there is none, the node counts
   * as having been off since `previousMs`, its last timestamp.
   */
  static async open(
    clock: Clock,
    engine: Engine,
    key: Buffer,
    previousMs: number | null = null,
  ): Promise<ClusterTime> {
    const time = new ClusterTime(clock, engine, key);
    const history = parseHistory(await engine.get("raft", key, null));
    if (history !== null) {
      time.#own.resume(history);
      if (typeof history.watchedMs === "number") time.#watchedSinceMs -= history.watchedMs;
    } else if (previousMs !== null && previousMs < clock.now()) {
      time.#own.resume({ seenMs: previousMs, leaps: [], corrections: [] });
    }
    return time;
  }

  /** Returns the running time that the history covers. In PD, it is that of all leaders. */
  watchedMs(): number {
    return Math.floor(this.#clock.monotonic() - this.#watchedSinceMs);
  }

  /** Returns true if a leap from before this node's history can still be in doubt. */
  mayHaveMissedLeap(): boolean {
    return this.watchedMs() < leapHoldMs;
  }

  /**
   * Records the time that the stores agree on at this moment. The lead of this node's clock counts as a
   * new leap, so it stays in doubt for a day after a restart, or after the others have caught up.
   */
  agree(timeMs: number): void {
    this.#agreed = { timeMs, monotonicMs: this.#clock.monotonic() };
    const { leaps, seenMs: toMs } = this.#own.history();
    const byMs = toMs - timeMs;
    if (byMs <= skewMsMax) return;
    const lead = { toMs, byMs, heldMs: 0, isAtStart: false };
    this.#own.amend({ leaps: [...oldestPart(leaps, totalLeapMs(leaps) - byMs), lead] });
  }

  /** Returns null if there has been no agreement for a day. */
  agreedMs(): number | null {
    return this.#carried(this.#agreed, leapHoldMs);
  }

  // hot path
  nowMs(): number {
    const knownMs = this.agreedMs() ?? this.#carried(this.#ownReading, readingMsMax);
    if (knownMs !== null) return knownMs;
    const { leaps, seenMs } = this.#history();
    const timeMs = seenMs - totalLeapMs(leaps.filter(isLeftOut));
    this.#ownReading = { timeMs, monotonicMs: this.#clock.monotonic() };
    return Math.floor(timeMs);
  }

  /**
   * Returns the time up to which keys may be deleted. An agreement does not end the doubt about a leap,
   * because the stores may be containers that share one clock.
   */
  earliestMs(): number {
    const { leaps, seenMs } = this.#history();
    return Math.min(this.nowMs(), Math.floor(seenMs - totalLeapMs(leaps)));
  }

  /** Returns the end of a TTL that starts now. It allows for a leap that will be accepted before then. */
  expiryMs(ttlMs: number): number {
    const leaps = this.agreedMs() === null ? this.#history().leaps.filter(isLeftOut) : [];
    const coming = leaps.filter(
      ({ byMs, heldMs }) => byMs > 0 && heldMs >= leapLikelyMs && heldMs + ttlMs >= leapHoldMs,
    );
    return this.nowMs() + ttlMs + totalLeapMs(coming);
  }

  /** Saves the clock's history until the signal is aborted. */
  run(signal: AbortSignal): Promise<void> {
    const run = () => this.#save();
    return runPeriodically(this.#clock, { intervalMs: saveIntervalMs, run }, signal);
  }

  async #save(): Promise<void> {
    const saved: SavedHistory = { ...this.#history(), watchedMs: this.watchedMs() };
    const batch = createWriteBatch();
    batch.put("raft", this.#key, Buffer.from(JSON.stringify(saved)));
    try {
      await this.#engine.write(batch, { sync: false });
    } catch (error) {
      // With an older history, the next run only seems to have been off for longer.
      if (!(error instanceof IoError)) throw error;
    }
  }

  #history(): ClockHistory {
    const history = this.#own.history();
    const { leaps, seenMs } = history;
    if (seenMs - totalLeapMs(leaps) >= earliestTimeMs || seenMs < earliestTimeMs) return history;
    // The clock had not been set before it leapt. Like time off, that counts at once but deletes nothing.
    const asTimeOff = (leap: Leap): Leap =>
      leap.toMs - leap.byMs < earliestTimeMs ? { ...leap, isAtStart: true } : leap;
    return { ...history, leaps: leaps.map(asTimeOff) };
  }

  #carried(reading: Reading | null, ageMsMax: number): number | null {
    if (reading === null) return null;
    const ageMs = this.#clock.monotonic() - reading.monotonicMs;
    return ageMs < ageMsMax ? Math.floor(reading.timeMs + ageMs) : null;
  }
}

/** Merges the first `byMs` of the leaps into one, which is as young as its latest part. */
function oldestPart(leaps: readonly Leap[], byMs: number): Leap[] {
  const last = leaps.find((_, at) => totalLeapMs(leaps.slice(0, at + 1)) >= byMs - skewMsMax);
  return last === undefined || byMs <= skewMsMax ? [] : [{ ...last, byMs }];
}

function isLeftOut({ byMs, isAtStart }: Leap): boolean {
  return byMs < 0 || !isAtStart;
}

/** A damaged record counts as absent, so that it cannot stop the node. */
function parseHistory(record: Buffer | null): SavedHistory | null {
  try {
    const history: unknown = JSON.parse(`${record}`);
    return isClockHistory(history) ? history : null;
  } catch {
    return null;
  }
}
