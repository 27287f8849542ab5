// hot path
// Pessimistic locks that only the region's leader has, in memory (ADR 0045; TiKV's txn_ext.rs). They
// cost no write, and are lost in a crash. A prewrite detects that (core's pessimistic-prewrite.ts).
//
// A lock counts only in the term and the region version in which it was taken. Otherwise another store
// may have let a writer pass, and a prewrite would trust a lock that has not protected its key.

import { type Clock, IoError } from "@sampan/env";
import { runPeriodically, sleepUnlessAborted } from "@sampan/env/async";
import type { DataRange, Lock, Modify, RegionId } from "../../core/index.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { Proposer } from "../regions/propose.ts";
import type { LeaderState } from "../replicas/planned-changes.ts";
import type { HeldLocks } from "./held-locks.ts";
import { readLock } from "./record-reader.ts";
import { keyOf, nameOf, SortedNames } from "./sorted-names.ts";

/** Beyond these limits, locks are written. A region's locks must fit into one Raft entry. */
const regionBytesMax = 1024 * 1024;
const storeBytesMax = 32 * 1024 * 1024;
/** The overhead per lock. */
const entryBytes = 200;
/** A lock is written after one to two intervals, so that abandoned ones do not fill the memory. */
const sweepIntervalMs = 5_000;
/** How long a stopping store waits for its locks to be written. */
const stopMsMax = 2_000;

export interface MemoryLocksDeps {
  readonly proposer: Proposer;
  readonly stored: HeldLocks;
  /** Returns null unless this store leads the region. */
  readonly leaderState: (id: RegionId) => LeaderState | null;
}

const unchanging: LeaderState = { term: 0, version: 0, isChanging: false };

/** The `leaderState` of a standalone store. No other store can write, so no split or merge matters. */
export const soleLeader = (): LeaderState => unchanging;

/** The locks that were taken in one term and version of a region. */
interface Table {
  readonly id: RegionId;
  readonly term: number;
  readonly version: number;
  readonly entries: Set<Entry>;
  bytes: number;
}

interface Entry {
  /** The data key and the encoded lock, as strings, which retain no request's buffer. */
  readonly name: string;
  readonly record: string;
  readonly table: Table;
  /** True once a sweep has seen it. */
  isOld: boolean;
  /** True while the write of this lock is in flight. */
  isPersisting: boolean;
  /** True while a command's write that replaces or deletes it is in flight. */
  isReplaced: boolean;
}

export interface Replacement {
  /** The changes without the deletions of locks that the engine never had. */
  readonly modifies: readonly Modify[];
  /** Must be called when the write has ended, before the latches are released. */
  end(isWritten: boolean): void;
}

export class MemoryLocks {
  readonly #clock: Clock;
  readonly #deps: MemoryLocksDeps;
  readonly #entries = new Map<string, Entry>();
  readonly #names = new SortedNames();
  /** Each region's latest table, unless it is empty. */
  readonly #tables = new Map<RegionId, Table>();
  #bytes = 0;
  #isEnabled: boolean;

  constructor(clock: Clock, deps: MemoryLocksDeps, options: { readonly isEnabled: boolean }) {
    this.#clock = clock;
    this.#deps = deps;
    this.#isEnabled = options.isEnabled;
  }

  get areNone(): boolean {
    return this.#entries.size === 0;
  }

  /** Returns the lock on the data key with this name. It takes precedence over one in the engine. */
  get(name: string): Lock | null {
    const entry = this.#find(name);
    return entry === null ? null : readLock(keyOf(entry.record));
  }

  /** Returns the names of the data keys in the range that may have a lock here, in order. */
  namesWithin({ lower, upper }: DataRange): readonly string[] {
    return this.areNone ? [] : this.#names.list(nameOf(lower), nameOf(upper));
  }

  /**
   * Keeps the pessimistic locks that `modifies` put, all or none. Returns false if the caller must
   * write them instead.
   */
  add(id: RegionId, modifies: readonly Modify[]): boolean {
    const state = this.#isEnabled ? this.#deps.leaderState(id) : null;
    if (state === null || state.isChanging) return false;
    const table = this.#tableOf(id, state);
    const added: Entry[] = [];
    let bytes = 0;
    for (const modify of modifies) {
      if (modify.type !== "put") return false;
      const name = nameOf(modify.key);
      // A lock that may be in the engine must be changed there.
      if (this.#find(name)?.isPersisting || this.#deps.stored.mayHaveName(name)) return false;
      const record = nameOf(modify.value);
      const entry = { name, record, table, isOld: false, isPersisting: false, isReplaced: false };
      bytes += bytesOf(entry);
      if (table.bytes + bytes > regionBytesMax || this.#bytes + bytes > storeBytesMax) return false;
      added.push(entry);
    }
    for (const entry of added) this.#insert(entry);
    return true;
  }

  /**
   * Must be called in the tick in which a command proposes its changes. Returns null if they affect no
   * lock in memory.
   */
  replace(changes: readonly Modify[]): Replacement | null {
    if (this.areNone) return null;
    const replaced: Entry[] = [];
    const modifies = changes.filter(({ family, key, type }) => {
      const entry = family === "lock" ? this.#find(nameOf(key)) : null;
      if (entry === null) return true;
      entry.isReplaced = true;
      replaced.push(entry);
      return type === "put" || entry.isPersisting || this.#deps.stored.mayHaveName(entry.name);
    });
    if (replaced.length === 0) return null;
    const end = (isWritten: boolean): void => {
      for (const entry of replaced) {
        entry.isReplaced = false;
        if (isWritten) this.#remove(entry);
      }
    };
    return { modifies, end };
  }

  /** Forgets the locks of a range whose data is deleted. */
  deleteRange(range: DataRange): void {
    for (const name of this.namesWithin(range)) {
      const entry = this.#find(name);
      if (entry !== null && !entry.isPersisting) this.#remove(entry);
    }
  }

  /**
   * Proposes the region's locks in the caller's tick, so that they precede the caller's next step in
   * the Raft log.
   */
  persist(id: RegionId): void {
    const table = this.#tables.get(id);
    if (table !== undefined) void this.#persist(table, [...table.entries]);
  }

  /** Writes all locks. Resolves when the writes have succeeded or failed. */
  async persistAll(): Promise<void> {
    const tables = [...this.#tables.values()];
    await Promise.all(tables.map((table) => this.#persist(table, [...table.entries])));
  }

  /** Writes all locks, within a few seconds, and accepts no more. */
  async stop(): Promise<void> {
    this.#isEnabled = false;
    if (this.areNone) return;
    const done = new AbortController();
    void this.persistAll().then(() => done.abort());
    await sleepUnlessAborted(this.#clock, stopMsMax, done.signal);
  }

  /** Writes the old locks and forgets the lost ones, until the signal is aborted. */
  run(signal: AbortSignal): Promise<void> {
    const run = (): undefined => {
      for (const name of this.#entries.keys()) this.#find(name);
      for (const table of this.#tables.values()) {
        const old = [...table.entries].filter(({ isOld }) => isOld);
        for (const entry of table.entries) entry.isOld = true;
        void this.#persist(table, old);
      }
    };
    const times = { intervalMs: sweepIntervalMs, delayMs: sweepIntervalMs };
    return runPeriodically(this.#clock, { ...times, run }, signal);
  }

  /** It needs no latches, because the locks stay visible here and later writes are ordered after it. */
  async #persist(table: Table, candidates: readonly Entry[]): Promise<void> {
    // A replaced lock would be written after its replacement, and so come back.
    const entries = candidates.filter((entry) => {
      return !entry.isPersisting && !entry.isReplaced && this.#find(entry.name) === entry;
    });
    if (entries.length === 0) return;
    const batch = createWriteBatch();
    for (const entry of entries) {
      batch.put("lock", keyOf(entry.name), keyOf(entry.record));
      entry.isPersisting = true;
    }
    try {
      await this.#deps.proposer.propose({ regionId: BigInt(table.id) }, batch);
      for (const entry of entries) this.#remove(entry);
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      for (const entry of entries) entry.isPersisting = false;
    }
  }

  /** Returns null for a lock that is lost, and forgets it. */
  #find(name: string): Entry | null {
    const entry = this.#entries.get(name);
    if (entry === undefined) return null;
    const { id, term, version } = entry.table;
    const state = this.#deps.leaderState(id);
    // A split changes the version before the engine shows the locks that were proposed ahead of it.
    if (state?.term === term && (state.version === version || entry.isPersisting)) return entry;
    this.#remove(entry);
    return null;
  }

  #tableOf(id: RegionId, { term, version }: LeaderState): Table {
    const table = this.#tables.get(id);
    if (table?.term === term && table.version === version) return table;
    return { id, term, version, entries: new Set(), bytes: 0 };
  }

  #insert(entry: Entry): void {
    const { name, table } = entry;
    const before = this.#entries.get(name);
    if (before !== undefined) this.#remove(before);
    this.#entries.set(name, entry);
    this.#names.add(name);
    this.#tables.set(table.id, table);
    table.entries.add(entry);
    table.bytes += bytesOf(entry);
    this.#bytes += bytesOf(entry);
  }

  #remove(entry: Entry): void {
    const { name, table } = entry;
    if (!table.entries.delete(entry)) return;
    this.#entries.delete(name);
    this.#names.delete(name);
    table.bytes -= bytesOf(entry);
    this.#bytes -= bytesOf(entry);
    if (table.entries.size === 0 && this.#tables.get(table.id) === table)
      this.#tables.delete(table.id);
  }
}

function bytesOf({ name, record }: Entry): number {
  return name.length + record.length + entryBytes;
}
