// Tracks max_ts and in-memory locks (TiKV's concurrency_manager). A commit timestamp that the store
// computes, for an async or one-phase commit, must be later than every read that missed the commit.
// Each read therefore raises max_ts first. Until the engine has such a write, its locks are held
// here, where reads that start in the meantime find them.

import { errorCode, IoError } from "@sampan/env";
import { blocksRead, type Key, type Lock, latest, type Timestamp } from "../../core/index.ts";
import { PendingList } from "../pending-list.ts";
import { slotCount, slotOf } from "./key-slots.ts";
import { nameOf } from "./sorted-names.ts";

export interface KeyLock {
  readonly key: Key;
  readonly lock: Lock;
}

interface Writing {
  readonly locks: readonly KeyLock[];
  readonly written: Promise<void>;
}

/**
 * A write that fails with one of these codes has changed nothing. The exception is `undetermined`,
 * after which the engine shows the actual outcome.
 */
const untouched: ReadonlySet<string | null> = new Set([
  "busy",
  "closed",
  "not-leader",
  "stale-region",
  "superseded",
  "undetermined",
]);

/** Clients ask for the latest data with the largest timestamp, and TiDB's DDL with the largest signed one. */
const latestMin: Timestamp = 2n ** 63n - 1n;

export class ReadTimes {
  readonly #writing = new PendingList<Writing>();
  /** The number of their locks in each slot. It lets most point reads skip the list. */
  readonly #lockCounts = new Int32Array(slotCount);
  #maxTs: Timestamp = 0n;
  /** The latest read timestamp since `restart` last began. It is never above max_ts. */
  #recentTs: Timestamp = 0n;

  /** The latest read timestamp. A command must read it and call `announce` in the same tick. */
  get maxTs(): Timestamp {
    return this.#maxTs;
  }

  /** Raises max_ts, unless the timestamp only means "latest". */
  raise(readTs: Timestamp): void {
    if (readTs <= this.#recentTs || readTs >= latestMin) return;
    this.#recentTs = readTs;
    if (readTs > this.#maxTs) this.#maxTs = readTs;
  }

  /**
   * Forgets the earlier reads, as a restart does, if `fetchTime` returns a time that max_ts is more than
   * `aheadMax` ahead of. That time is later than every timestamp that PD had issued to those reads, and
   * a read at any other is not repeatable anyway. Only one call may run at a time.
   */
  async restart(fetchTime: () => Promise<Timestamp>, aheadMax: Timestamp): Promise<void> {
    this.#recentTs = 0n;
    const now = await fetchTime();
    if (this.#maxTs > now + aheadMax) this.#maxTs = latest(now, this.#recentTs);
  }

  /**
   * Registers a write in flight. Reads of its keys wait if it may commit at or before their
   * timestamp. If the write fails, it may still turn out committed when the engine is reopened, so
   * such reads are rejected until then.
   */
  announce(locks: readonly KeyLock[], written: Promise<void>): void {
    if (locks.length === 0) return;
    const link = this.#writing.add({ locks, written });
    const slots = locks.map(({ key }) => slotOf(key));
    this.#count(slots, 1);
    const end = (): void => {
      this.#writing.remove(link);
      this.#count(slots, -1);
    };
    written.then(end, (error: unknown) => {
      if (untouched.has(errorCode(error))) end();
    });
  }

  /** Returns the locks of the async and one-phase commits that the engine may not show yet. */
  inFlight(): readonly KeyLock[] {
    return this.#writing.items().flatMap(({ locks }) => locks);
  }

  /**
   * Starts a read. Returns null if the engine has everything that the read must see, or else a
   * promise that resolves when it does. That fails with an `IoError` if a write's outcome is
   * unknown until a restart.
   */
  begin(readTs: Timestamp, reads: (key: Key) => boolean): Promise<unknown> | null {
    this.raise(readTs);
    if (this.#writing.isEmpty) return null;
    const isInTheWay = ({ key, lock }: KeyLock) => reads(key) && blocksRead(lock, key, readTs);
    // A write that is announced later gets a later commit timestamp, so one pass is enough.
    const ends = this.#writing.items().filter(({ locks }) => locks.some(isInTheWay));
    return ends.length === 0
      ? null
      : Promise.all(ends.map(({ written }) => written.catch(refuseOpen)));
  }

  /** Like `begin`, for a read of single keys. */
  // hot path
  beginKeys(readTs: Timestamp, keys: readonly Key[]): Promise<unknown> | null {
    this.raise(readTs);
    if (this.#writing.isEmpty) return null;
    const doubtful = keys.filter((key) => this.#lockCounts[slotOf(key)] !== 0);
    if (doubtful.length === 0) return null;
    const names = new Set(doubtful.map(nameOf));
    return this.begin(readTs, (key) => names.has(nameOf(key)));
  }

  #count(slots: readonly number[], change: 1 | -1): void {
    for (const slot of slots) this.#lockCounts[slot] = (this.#lockCounts[slot] ?? 0) + change;
  }
}

/** Throws if it is unknown whether the engine has the failed write. */
function refuseOpen(error: unknown): void {
  if (!untouched.has(errorCode(error))) throw new IoError("busy", openKey, error);
}

const openKey = "a write to the key failed: its outcome is unknown until the store is restarted";
