// Raft `Storage` for one group. The newest entries are cached in memory, including all that are not
// applied yet. Older ones are read from the disk if a peer needs them (log-reader.ts). The cache is
// updated only after the engine write has completed.
//
//   compacted ... start | evicted ... | cached ...

import { assert } from "@sampan/env";
import {
  type Entry,
  type EntryId,
  entriesBytes,
  type HardState,
  type Index,
  limitEntries,
  type Snapshot,
  type Storage,
  type Term,
} from "@sampan/raft";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { EvictedEntries } from "./evicted-entries.ts";
import {
  type AppliedState,
  decodeEntry,
  decodeEntryId,
  decodeHardState,
  encodeEntry,
  encodeEntryId,
  encodeHardState,
  entriesFrom,
  entryKey,
  type GroupId,
  hardStateKey,
  indexOfKey,
  origin,
  startKey,
} from "./group-records.ts";

export class LogStorage implements Storage {
  /** Set when Raft asks for an evicted entry. The caller resets it. */
  hasMissed = false;
  readonly #logs: Engine;
  readonly #group: GroupId;
  readonly #applied: AppliedState;
  readonly #takeSnapshot: () => Snapshot | null;
  #hardState: HardState;
  /** The entry before the first one in the log. */
  #start: EntryId;
  readonly #evicted: EvictedEntries;
  /** Evicted entries that Raft can read for a moment. */
  #page: readonly Entry[] = [];
  /** A read of the entries before this index has failed, so they count as compacted. */
  #readableFrom = 0;
  /** The index of the first cached entry or, if there is none, of the next one. */
  #cachedFrom: Index;
  #entries: Entry[];
  #bytes: number;
  /** The index of the last entry added to a write batch. */
  #putLast: Index;
  /**
   * A hard state that is not yet written and differs from the stored one only in its commit index.
   */
  #unwrittenHardState: HardState | null = null;

  private constructor(
    logs: Engine,
    group: GroupId,
    found: Found,
    takeSnapshot: () => Snapshot | null,
  ) {
    this.#logs = logs;
    this.#evicted = found.evicted;
    this.#cachedFrom = Math.max(found.start.index, found.applied.index) + 1;
    this.#group = group;
    this.#applied = found.applied;
    this.#hardState = found.hardState;
    this.#start = found.start;
    this.#entries = found.entries;
    this.#bytes = entriesBytes(found.entries);
    this.#putLast = this.lastIndex;
    this.#takeSnapshot = takeSnapshot;
  }

  /**
   * `applied` is the data's apply state. It may be ahead of the log if the last write was a
   * snapshot.
   */
  static async open(
    logs: Engine,
    { applied, group }: { readonly applied: AppliedState; readonly group: GroupId },
    takeSnapshot: () => Snapshot | null,
  ): Promise<LogStorage> {
    const found = await read(logs, group, applied);
    const storage = new LogStorage(logs, group, found, takeSnapshot);
    if (found.wasReset) {
      // Persist the reset before any new entry is appended.
      const batch = createWriteBatch();
      batch.deleteRange("raft", entryKey(group, 0), entriesFrom(group, 0).upper);
      storage.putStart(batch, found.start);
      await logs.write(batch, { sync: true });
    }
    return storage;
  }

  initialState() {
    return { hardState: this.#hardState, members: this.#applied.members };
  }

  get firstIndex(): Index {
    return this.#start.index + 1;
  }

  get lastIndex(): Index {
    return this.#cachedFrom + this.#entries.length - 1;
  }

  /**
   * Returns the index up to which the cache must be emptied to fit in `bytesMax`, if each entry counts as its
   * size plus `overheadBytes`.
   */
  retainFrom(bytesMax: number, overheadBytes = 0): Index {
    let index = this.lastIndex;
    for (let bytes = 0; index >= this.#cachedFrom; index--) {
      const entry = this.#entries[index - this.#cachedFrom];
      bytes += entry === undefined ? 0 : entriesBytes([entry]) + overheadBytes;
      if (bytes > bytesMax) break;
    }
    return index;
  }

  get bytes(): number {
    return this.#evicted.bytes + this.#bytes;
  }

  get cachedBytes(): number {
    return this.#bytes;
  }

  get cachedCount(): number {
    return this.#entries.length;
  }

  isEvicted(index: Index): boolean {
    return index >= this.firstIndex && index < this.#cachedFrom;
  }

  /** Removes the entries up to `index` from the cache. They must be applied. */
  evict(index: Index): void {
    for (const entry of this.#uncache(index)) this.#evicted.add(entry, entriesBytes([entry]));
  }

  /**
   * Reads evicted entries, which `entries` then returns while `use` runs. Returns the last one's index,
   * or 0 if they were compacted meanwhile.
   */
  async withPage(from: Index, bytesMax: number, use: () => void): Promise<Index> {
    const end = this.#cachedFrom;
    const page: Entry[] = [];
    let bytes = 0;
    try {
      await eachEntry(this.#logs, this.#group, from, (entry) => {
        page.push(entry);
        bytes += entriesBytes([entry]);
        return bytes < bytesMax && entry.index + 1 < end;
      });
    } catch (error) {
      this.#readableFrom = end;
      throw error;
    }
    if (page.length === 0) this.#readableFrom = Math.max(this.#readableFrom, from + 1);
    this.#page = page;
    use();
    this.#page = [];
    return page.at(-1)?.index ?? 0;
  }

  /** Returns the size of the entries up to and including `index`. */
  bytesUpTo(index: Index): number {
    const cached = this.#entries.slice(0, Math.max(0, index + 1 - this.#cachedFrom));
    return this.#evicted.bytesUpTo(index) + entriesBytes(cached);
  }

  term(index: Index): Term | null {
    if (index === this.#start.index) return this.#start.term;
    if (index < this.#cachedFrom) return this.#evicted.term(index);
    return this.#entries[index - this.#cachedFrom]?.term ?? null;
  }

  entries(from: Index, to: Index, bytesMax: number): readonly Entry[] | null {
    if (from < this.firstIndex || from < this.#readableFrom) return null;
    const isCached = from >= this.#cachedFrom;
    const entries = isCached
      ? this.#entries.slice(from - this.#cachedFrom, to - this.#cachedFrom)
      : sliceOf(this.#page, from, to);
    this.hasMissed ||= !isCached && entries.length === 0;
    return limitEntries(entries, bytesMax);
  }

  /** Returns true if any entry in [from, last] is a membership change or is not yet persisted. */
  mayChangeMembers(from: Index, last: Index): boolean {
    for (let index = from; index <= last; index++) {
      const entry = this.#entries[index - this.#cachedFrom];
      if (entry === undefined || entry.change !== null) return true;
    }
    return false;
  }

  snapshot(): Snapshot | null {
    return this.#takeSnapshot();
  }

  /**
   * Adds an append to the batch. The entries replace all entries from their first index on.
   *
   * A new commit index alone is written only with the next entries; after a restart the leader
   * resends it. But a peer that has an entry must also have the commit index that came with it.
   * Otherwise it could campaign in a configuration that is two changes old, whose quorum need not
   * overlap the current one. (A membership change is proposed only after the previous one is
   * applied.)
   */
  put(batch: WriteBatch, entries: readonly Entry[], hardState: HardState | null): void {
    const [first] = entries;
    for (const entry of entries) {
      batch.putJoined("raft", entryKey(this.#group, entry.index), ...encodeEntry(entry));
    }
    if (first !== undefined) {
      const last = first.index + entries.length - 1;
      // Delete key by key: RocksDB would retain a range tombstone per write and scan them all.
      for (let index = last + 1; index <= this.#putLast; index++) {
        batch.delete("raft", entryKey(this.#group, index));
      }
      this.#putLast = last;
    }
    const newest = hardState ?? this.#unwrittenHardState;
    if (newest === null) return;
    this.#unwrittenHardState = this.#isPromise(newest) || first !== undefined ? null : newest;
    if (this.#unwrittenHardState === null) {
      batch.put("raft", hardStateKey(this.#group), encodeHardState(newest));
    }
  }

  /**
   * Like `put` and `written` without entries, while this group has no append in flight. Returns false,
   * and does nothing, if the hard state must be written.
   */
  takeCommit(hardState: HardState | null): boolean {
    if (hardState === null) return true;
    if (this.#isPromise(hardState)) return false;
    this.#hardState = hardState;
    this.#unwrittenHardState = hardState;
    return true;
  }

  #isPromise({ term, vote }: HardState): boolean {
    return term !== this.#hardState.term || vote !== this.#hardState.vote;
  }

  /** Updates the cache after the batch of `put` is persisted. */
  written(entries: readonly Entry[], hardState: HardState | null): void {
    this.#hardState = hardState ?? this.#hardState;
    const [first] = entries;
    if (first === undefined) return;
    assert(first.index <= this.lastIndex + 1, `the Raft log has a gap before entry ${first.index}`);
    const replaced = this.#entries.splice(first.index - this.#cachedFrom);
    for (const entry of entries) this.#entries.push(withOwnMemory(entry));
    this.#bytes += entriesBytes(entries) - entriesBytes(replaced);
  }

  /**
   * Adds the truncation of the log up to `start` to the batch. If the log does not contain `start`,
   * the entries after it are invalid and are deleted too.
   */
  putStart(batch: WriteBatch, start: EntryId): void {
    const last = this.#has(start) ? start.index : Math.max(start.index, this.#putLast);
    const first = entryKey(this.#group, this.#start.index);
    batch.deleteRange("raft", first, entryKey(this.#group, last + 1));
    batch.put("raft", startKey(this.#group), encodeEntryId(start));
  }

  /** Updates the cache after the batch of `putStart` is written. */
  startWritten(start: EntryId): void {
    if (!this.#has(start)) {
      this.#start = start;
      this.#evicted.removeUpTo(Infinity);
      this.#cachedFrom = start.index + 1;
      this.#entries = [];
      this.#bytes = 0;
      this.#putLast = start.index;
      return;
    }
    this.#start = start;
    this.#evicted.removeUpTo(start.index);
    this.#uncache(start.index);
  }

  #uncache(last: Index): readonly Entry[] {
    const gone = this.#entries.splice(0, Math.max(0, last + 1 - this.#cachedFrom));
    this.#cachedFrom += gone.length;
    this.#bytes -= entriesBytes(gone);
    return gone;
  }

  #has({ index, term }: EntryId): boolean {
    return this.term(index) === term;
  }
}

function sliceOf(page: readonly Entry[], from: Index, to: Index): readonly Entry[] {
  const first = page[0]?.index ?? Infinity;
  return from < first ? [] : page.slice(from - first, to - first);
}

/** A cached entry may keep a buffer of at most this many times its size alive. */
const sharedFactorMax = 4;

/**
 * A small entry is usually a view of a network chunk or of Node's buffer pool. It would keep all of
 * that in memory until the log is compacted, while only its own bytes count towards the log's limit.
 */
function withOwnMemory(entry: Entry): Entry {
  const { data } = entry;
  if (data.buffer.byteLength <= data.length * sharedFactorMax) return entry;
  const copy = Buffer.allocUnsafeSlow(data.length);
  copy.set(data);
  return { ...entry, data: copy };
}

interface Found {
  readonly applied: AppliedState;
  readonly hardState: HardState;
  readonly start: EntryId;
  /** The entries that are applied, and those that are not. */
  readonly evicted: EvictedEntries;
  readonly entries: Entry[];
  /**
   * True if the log was discarded because it ends before the applied entry or conflicts with it.
   */
  readonly wasReset: boolean;
}

/** The start of a log that was never compacted. */
function startOf(applied: AppliedState): EntryId {
  return applied.index === 0 ? { index: 0, term: 0 } : origin;
}

async function read(logs: Engine, group: GroupId, applied: AppliedState): Promise<Found> {
  const state = await logs.get("raft", hardStateKey(group), null);
  const hardState = state === null ? { term: 0, vote: 0, commit: 0 } : decodeHardState(state);
  const begin = await logs.get("raft", startKey(group), null);
  const start = begin === null ? startOf(applied) : decodeEntryId(begin);
  const entries: Entry[] = [];
  const evicted = new EvictedEntries();
  await eachEntry(logs, group, start.index + 1, (entry) => {
    if (entry.index > applied.index) entries.push(entry);
    else evicted.add(entry, entriesBytes([entry]));
    return true;
  });
  const { index, term } = applied;
  const known = index === start.index ? start.term : evicted.term(index);
  if (index < start.index || known === term) {
    return { applied, hardState, start, evicted, entries, wasReset: false };
  }
  // The process crashed between writing a snapshot's data and resetting the log.
  evicted.removeUpTo(index);
  return { applied, hardState, start: { index, term }, evicted, entries: [], wasReset: true };
}

/** Visits the stored entries from an index on, until `visit` returns false. */
async function eachEntry(
  logs: Engine,
  group: GroupId,
  from: Index,
  visit: (entry: Entry) => boolean,
): Promise<void> {
  const rows = logs.iterate("raft", {
    ...entriesFrom(group, from),
    reverse: false,
    snapshot: null,
  });
  try {
    // Entries after a gap are left over from before a snapshot.
    for (let index = from; (await rows.next()) && indexOfKey(rows.key) === index; index++) {
      if (!visit(decodeEntry(index, rows.value))) break;
    }
  } finally {
    rows.close();
  }
}
