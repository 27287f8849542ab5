// Measures how slow the writes or the reads of one engine are, as a slow score. Time is counted
// in Raft ticks, so a pause of the process or a busy CPU does not look like a slow disk.

import { backoffMs } from "@sampan/env/backoff";
import { bestSlowScore, slowScoreMin, worstSlowScore } from "./slow-score.ts";

/** A write is slow once it has taken this many ticks, plus one for each `bytesPerTick`. */
const slowWriteTicks = 3;
const bytesPerTick = 1024 * 1024;
/** A read gets this many ticks more, because it may have to step over many deleted rows. */
const readExtraTicks = 7;
export const slowReadTicks = slowWriteTicks + readExtraTicks;
/** A sync also writes the earlier unsynced bytes, of which the system has flushed all but these. */
const unsyncedBytesMax = 64 * 1024 * 1024;
/** The engine is slow once this many ticks in slow writes have added up. */
const slowTicksMax = 20;
/** Every other tick takes this much off the sum. */
const decayPerTick = 0.5;
/** The ticks for which a slow engine must be fast to count as recovered. Relapses double them. */
const probationTicks = { firstMs: 50, maxMs: 600 };
/** After this many fast ticks, earlier relapses no longer count. */
const relapseTicks = 3_000;
const ticksPerPoint = 10;
/** An engine without a write for this many ticks is probed. */
const idleTicksMax = 10;

export class DiskMeter {
  #pending = 0;
  /** The age of the oldest pending write. It starts below zero if the write is large. */
  #ageTicks = 0;
  #unsyncedBytes = 0;
  #idleTicks = 0;
  #slowTicks = 0;
  /** The duration of the longest recent write. */
  #peakTicks = 0;
  #fastTicks = 0;
  #isSlow = false;
  #relapses = 0;
  #oldestRead: object | null = null;

  get score(): number {
    if (!this.#isSlow) {
      const range = slowScoreMin - bestSlowScore;
      return bestSlowScore + Math.floor((range * this.#slowTicks) / slowTicksMax);
    }
    if (this.#slowTicks < slowTicksMax / 2) return slowScoreMin;
    return Math.min(worstSlowScore, slowScoreMin + 1 + Math.floor(this.#peakTicks / ticksPerPoint));
  }

  /** True if recent writes were slow and none is pending, so only a probe can show a change. */
  get isInDoubt(): boolean {
    return this.#pending === 0 && (this.#slowTicks > 0 || (this.#isSlow && this.isIdle));
  }

  get isIdle(): boolean {
    return this.#idleTicks >= idleTicksMax;
  }

  // hot path
  begin(bytes: number, sync: boolean): void {
    if (this.#pending === 0) this.#ageTicks = 0;
    this.#pending += 1;
    this.#idleTicks = 0;
    this.#ageTicks -= (bytes + (sync ? this.#unsyncedBytes : 0)) / bytesPerTick;
    this.#unsyncedBytes = sync ? 0 : Math.min(this.#unsyncedBytes + bytes, unsyncedBytesMax);
  }

  // hot path
  end(): void {
    this.#pending -= 1;
    this.#ageTicks = Math.min(this.#ageTicks, 0);
  }

  /**
   * The tick of a meter for reads. A read is timed from when it is the oldest, so a long queue that
   * moves does not look like a slow disk.
   */
  tickReads(oldest: object | null): void {
    if (oldest !== this.#oldestRead) this.#ageTicks = -readExtraTicks;
    this.#oldestRead = oldest;
    this.#pending = oldest === null ? 0 : 1;
    this.tick();
  }

  restartProbation(): void {
    this.#fastTicks = 0;
  }

  tick(): void {
    if (this.#pending === 0) this.#idleTicks += 1;
    else this.#ageTicks += 1;
    const age = this.#pending === 0 ? 0 : Math.round(this.#ageTicks);
    // When a write turns out to be slow, its earlier ticks count too.
    const change = age < slowWriteTicks ? -decayPerTick : age === slowWriteTicks ? age : 1;
    this.#slowTicks = Math.max(0, Math.min(this.#slowTicks + change, slowTicksMax));
    const peakTicksMax = (worstSlowScore - slowScoreMin) * ticksPerPoint;
    this.#peakTicks = Math.min(Math.max(this.#peakTicks - decayPerTick, age, 0), peakTicksMax);
    this.#fastTicks = this.#slowTicks < slowTicksMax / 4 ? this.#fastTicks + 1 : 0;
    if (this.#slowTicks === slowTicksMax) this.#isSlow = true;
    else if (this.#isSlow && this.#fastTicks >= backoffMs(probationTicks, this.#relapses)) {
      this.#isSlow = false;
      this.#peakTicks = 0;
      this.#relapses += 1;
    } else if (this.#fastTicks >= relapseTicks) this.#relapses = 0;
  }
}
