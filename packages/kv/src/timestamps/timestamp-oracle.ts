// The timestamp oracle (TSO) of a store or a cluster. Timestamps are unique and increasing, across
// restarts and whatever the wall clock does.
//
// As in TiKV's PD, an upper bound is persisted before any timestamp below it is issued, and a
// restart resumes at the bound. The bound runs one window ahead of the clock, and is extended in
// the background when half of the window is used. Until the new bound is on disk, physical time
// stays below the old one and only the logical counter advances. `next` therefore never waits, and
// an idle store writes nothing. Callers that need current physical time use `catchUp`.
//
// If the oracle is ahead of the clock, its time follows the monotonic clock a little more slowly,
// whereas TiKV's stops until the clock catches up. With time stopped, the locks of a crashed client
// would not expire, and GC would not advance, for as long as the clock had been wrong.

import { assert, type Env, IoError } from "@sampan/env";
import { composeTimestamp, logicalCount, physicalMs, type Timestamp } from "../core/index.ts";
import { type OtherClocks, WallClock } from "./wall-clock.ts";

/** How far the bound runs ahead of the clock, and so how far a crash can move time ahead. */
export const windowMs = 3000;
/** A crash causes a lead up to this one. A larger lead comes from a wrong clock, and may last years. */
const smallLeadMsMax = 2 * windowMs;
/** The window during a small lead, so that repeated crashes add little. */
const windowMsAhead = 100;
const speedWithSmallLead = 0.5;
const speedWithLargeLead = 0.95;
/** A warning is logged if the wall clock is further behind than this. */
const behindMsWarned = 60_000;

/** Writes the bound durably. It is not called again until the previous call has completed. */
export type PersistBound = (bound: Timestamp) => Promise<void>;

/** Resumes at `bound`, which is 0 in a new store, and extends the bound before it resolves. */
export async function openTimestampOracle(
  env: Env,
  persist: PersistBound,
  bound: Timestamp,
  others?: OtherClocks,
): Promise<TimestampOracle> {
  const oracle = new TimestampOracle(env, persist, bound, others);
  await oracle.extend();
  return oracle;
}

export class TimestampOracle {
  readonly #env: Env;
  readonly #persist: PersistBound;
  readonly #clock: WallClock;
  #physicalMs: number;
  #logical = 0;
  /** No timestamp in this millisecond or later may be issued yet. */
  #boundMs: number;
  #extending: Promise<void> | null = null;
  #isBehind = false;
  /** What the physical time would be without the bound, as of the monotonic time `#pacedAtMs`. */
  #pacedMs = 0;
  #pacedAtMs: number;

  constructor(env: Env, persist: PersistBound, bound: Timestamp, others?: OtherClocks) {
    this.#env = env;
    this.#persist = persist;
    this.#clock = new WallClock(env, others);
    this.#pacedAtMs = env.clock.monotonic();
    this.#boundMs = physicalMs(bound);
    this.#physicalMs = Math.max(this.#boundMs, this.#clock.nowMs());
  }

  /** The latest timestamp issued, or one below all future timestamps. */
  get last(): Timestamp {
    return composeTimestamp(this.#physicalMs, this.#logical);
  }

  /**
   * Returns the trusted wall time since the Unix epoch. It trails `last` if the clock was set back.
   */
  wallMs(): number {
    return this.#clock.nowMs();
  }

  /** Returns a new, greater timestamp. Fails with `io` only if the bound has long been stuck. */
  next(): Timestamp {
    return this.nextRun(1);
  }

  /**
   * Reserves up to `logicalCount` consecutive timestamps in one millisecond, and returns the last.
   */
  nextRun(count: number): Timestamp {
    assert(
      count > 0 && count <= logicalCount,
      `cannot allocate ${count} timestamps in one millisecond`,
    );
    const wallMs = this.#clock.nowMs();
    const headMs = this.#reachableMs(wallMs);
    this.#advance(Math.min(headMs, this.#boundMs - 1), count);
    if (this.#physicalMs >= this.#boundMs) {
      throw new IoError(
        "io",
        "cannot allocate a timestamp: the persisted upper bound is exhausted",
      );
    }
    if (this.#boundMs - headMs < this.#windowMs(wallMs) / 2) void this.#extendInBackground();
    this.#warnWhenBehind(wallMs);
    return this.last;
  }

  /**
   * Returns null if timestamps are current. After an idle period the bound is behind the clock, and
   * the returned promise resolves when it has been extended. A transaction that takes locks must
   * wait for it, because a lock's TTL counts from the transaction's start_ts.
   */
  catchUp(): Promise<void> | null {
    const headMs = this.#reachableMs(this.#clock.nowMs());
    return headMs < this.#boundMs ? null : this.#extendInBackground();
  }

  /** Persists a new bound, one window ahead. */
  async extend(): Promise<void> {
    const wallMs = this.#clock.nowMs();
    const boundMs = Math.max(this.#boundMs, this.#reachableMs(wallMs) + this.#windowMs(wallMs));
    await this.#persist(composeTimestamp(boundMs, 0));
    this.#boundMs = boundMs;
  }

  /** Makes all later timestamps greater than this one, also after a restart. */
  async advancePast(timestamp: Timestamp): Promise<void> {
    const targetMs = physicalMs(timestamp) + 1;
    while (this.#extending !== null) await this.#extending;
    if (targetMs <= this.#physicalMs) return;
    const boundMs = Math.max(this.#boundMs, targetMs + windowMsAhead);
    const persisting = this.#persist(composeTimestamp(boundMs, 0)).then(() => {
      this.#boundMs = boundMs;
      this.#advance(targetMs, 1);
      this.#pacedAtMs = this.#env.clock.monotonic();
    });
    this.#extending = persisting.catch(leaveBound).finally(() => {
      this.#extending = null;
    });
    await persisting;
  }

  /**
   * Lowers the bound to just above the last timestamp, so that a clean restart does not skip ahead.
   */
  async close(): Promise<void> {
    await this.#extending;
    this.#boundMs = this.#physicalMs + 1;
    await this.#persist(composeTimestamp(this.#boundMs, 0));
  }

  #reachableMs(wallMs: number): number {
    const nowMs = this.#env.clock.monotonic();
    const elapsedMs = nowMs - this.#pacedAtMs;
    const fromMs = Math.max(this.#pacedMs, this.#physicalMs);
    const isLarge = fromMs + elapsedMs - wallMs > smallLeadMsMax;
    const speed = isLarge ? speedWithLargeLead : speedWithSmallLead;
    this.#pacedMs = Math.max(wallMs, fromMs + elapsedMs * speed);
    this.#pacedAtMs = nowMs;
    return Math.floor(this.#pacedMs);
  }

  #advance(reachableMs: number, count: number): void {
    if (reachableMs > this.#physicalMs) {
      this.#physicalMs = reachableMs;
      this.#logical = count - 1;
      return;
    }
    this.#logical += count;
    if (this.#logical < logicalCount) return;
    this.#physicalMs += 1;
    this.#logical = count - 1;
  }

  #windowMs(wallMs: number): number {
    const leadMs = Math.floor(this.#pacedMs) - wallMs;
    return leadMs > 0 && leadMs <= smallLeadMsMax ? windowMsAhead : windowMs;
  }

  /** If the write fails, the old bound remains. */
  #extendInBackground(): Promise<void> {
    this.#extending ??= this.extend()
      .catch(leaveBound)
      .finally(() => {
        this.#extending = null;
      });
    return this.#extending;
  }

  #warnWhenBehind(wallMs: number): void {
    const behindMs = this.#physicalMs - wallMs;
    if (behindMs <= behindMsWarned) {
      this.#isBehind &&= behindMs > 0;
    } else if (!this.#isBehind) {
      this.#isBehind = true;
      this.#env.log.warn(
        "the wall clock is behind the store's time; timestamps continue from the store's time",
        {
          behindMs,
        },
      );
    }
  }
}

/** The persisting function has already reported an `IoError`. Any other error is a bug. */
function leaveBound(error: unknown): void {
  if (!(error instanceof IoError)) throw error;
}
