// Tracks whose rows this process has compared with the records, and whether that still holds.
//
// An older registry's pulls, its accessories and some of its changes of tags leave no trace in the counts. So
// a process uses the rows that depend on those only after it has compared them itself, and only while it
// watches that no older registry is running. It compares them again from time to time, because the watch can
// miss one.

import type { Clock } from "@sampan/env";
import type { Reader, Snapshot, Store, Timestamp } from "@sampan/kv/txn";
import { withSnapshot } from "../../../meta/snapshot.ts";
import { listCounters } from "../../pulls/counters.store.ts";
import { type ListName, listWanted, setWanted } from "./wanted.store.ts";

/** An older registry may have come and gone in a longer gap between two looks. */
const gapMsMax = 10_000;
/** Rows are no longer compared if no list has needed that for this long. A weekly script still does. */
const wantedMs = 8 * 24 * 60 * 60_000;
/** The lists of further repositories and projects scan. */
const wantedMax = 10_000;

interface Comparison {
  /** The rows are exact from this timestamp on. */
  readonly since: Timestamp;
  readonly endedMs: number;
}

export class Comparisons {
  readonly #clock: Clock;
  readonly #store: Store;
  /** When a list last needed each comparison, by the wall clock. */
  readonly #wanted = new Map<ListName, number>();
  /** A new map replaces it if a write of an older registry may have been missed. */
  #done = new Map<ListName, Comparison>();
  #lookedMs = Number.NEGATIVE_INFINITY;
  #isSafe = false;
  #hasLoaded = false;

  constructor(clock: Clock, store: Store) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Returns true if the rows are exact in this snapshot. From now on they are compared when that is due. */
  async areExact(reader: Snapshot, name: ListName): Promise<boolean> {
    if (this.#wanted.size >= wantedMax && !this.#wanted.has(name)) return false;
    this.#wanted.set(name, Math.floor(this.#clock.now()));
    await this.#look(reader);
    const since = this.#done.get(name)?.since;
    return since !== undefined && reader.startTs >= since;
  }

  distrust(name: ListName): void {
    this.#done.delete(name);
  }

  /** Call it every few seconds. Returns false if it sees an older registry. */
  async watch(): Promise<boolean> {
    return this.#wanted.size === 0 || withSnapshot(this.#store, (reader) => this.#look(reader));
  }

  /** Returns the names whose comparison is missing, or older than `ageMsMax`. */
  async listDue(ageMsMax: number): Promise<ListName[]> {
    if (!this.#hasLoaded) {
      const stored = await withSnapshot(this.#store, (reader) => listWanted(reader, wantedMax));
      for (const [name, usedMs] of stored)
        if (!this.#wanted.has(name)) this.#wanted.set(name, usedMs);
      this.#hasLoaded = true;
    }
    if (!this.#isSafe) return [];
    const oldestMs = this.#clock.monotonic() - ageMsMax;
    return [...this.#wanted.keys()].filter(
      (name) => (this.#done.get(name)?.endedMs ?? Number.NEGATIVE_INFINITY) < oldestMs,
    );
  }

  /** Runs a repair, which counts as a comparison if no older registry is seen meanwhile. */
  async run(name: ListName, repair: () => Promise<void>): Promise<void> {
    const usedMs = this.#wanted.get(name);
    const isWatched = usedMs !== undefined && (await this.watch());
    const done = this.#done;
    await repair();
    if (!isWatched) return;
    await withSnapshot(this.#store, async (reader) => {
      await this.#look(reader);
      const since = done.get(name)?.since ?? reader.startTs;
      done.set(name, { since, endedMs: this.#clock.monotonic() });
    });
    const isUnused = this.#clock.now() - (this.#wanted.get(name) ?? 0) > wantedMs;
    if (isUnused) {
      this.#wanted.delete(name);
      this.#done.delete(name);
    }
    await setWanted(this.#store, name, isUnused ? null : usedMs);
  }

  /** Returns true if every running registry writes the rows. */
  async #look(reader: Reader): Promise<boolean> {
    const counters = await listCounters(reader);
    this.#isSafe = counters.every(({ movesRows }) => movesRows === true);
    const nowMs = this.#clock.monotonic();
    if (!this.#isSafe || nowMs - this.#lookedMs > gapMsMax) this.#done = new Map();
    this.#lookedMs = nowMs;
    return this.#isSafe;
  }
}
