// The `MvccReader` for keys whose latches a command holds. Core's actions are synchronous, but disk
// reads are not. A record that is not in memory reads as missing and is fetched, and the action is
// then run again.

import { IoError } from "@sampan/env";
import {
  type CommittedWrite,
  dataKey,
  decodeLock,
  decodeVersionKey,
  decodeWrite,
  type Key,
  type Lock,
  type MvccReader,
  nextMoment,
  type Timestamp,
  timestampMax,
  versionRange,
} from "../../core/index.ts";
import type { EngineReader, EngineRow } from "../../engine/engine.ts";
import type { HeldLocks } from "./held-locks.ts";
import type { NewestWrites } from "./newest-writes.ts";
import { nameOf } from "./sorted-names.ts";

/** The largest read-ahead. */
const runRowsMax = 1024;

/** The locks that are not in the engine (memory-locks.ts). */
interface UnstoredLocks {
  readonly areNone: boolean;
  get(name: string): Lock | null;
}

const noLocks: UnstoredLocks = { areNone: true, get: () => null };

export class RecordReader implements MvccReader {
  readonly #engine: EngineReader;
  readonly #held: HeldLocks;
  readonly #unstored: UnstoredLocks;
  readonly #writeTimes: NewestWrites | null;
  /** The records that came from disk. Rereading the engine's memory costs no more than caching it. */
  #locks: Map<string, Lock | null> | null = null;
  #writes: Map<string, CommittedWrite | null> | null = null;
  /** The newest record of the last key. It answers most of an action's further seeks. */
  #newest: { readonly key: Key; readonly found: CommittedWrite | null } | null = null;
  #fetches: Promise<void>[] = [];
  /** The number of records that the next `#fetchRun` reads. */
  #runRows = 1;

  constructor(
    engine: EngineReader,
    held: HeldLocks,
    unstored = noLocks,
    writeTimes: NewestWrites | null = null,
  ) {
    this.#engine = engine;
    this.#held = held;
    this.#unstored = unstored;
    this.#writeTimes = writeTimes;
  }

  lock(key: Key): Lock | null {
    if (this.#held.areNone && this.#unstored.areNone) return null;
    const engineKey = dataKey(key);
    const name = nameOf(engineKey);
    const known = this.#unstored.get(name) ?? this.#locks?.get(name);
    if (known !== undefined) return known;
    if (!this.#held.mayHaveName(name)) return null;
    const record = this.#engine.get("lock", engineKey, null);
    if (!(record instanceof Promise)) return readLock(record);
    this.#fetches.push(this.#fetchLock(name, record));
    return null;
  }

  seekWrite(key: Key, timestamp: Timestamp): CommittedWrite | null {
    const newest = this.#newest;
    if (newest?.key === key && (newest.found?.commitTs ?? 0n) <= timestamp) return newest.found;
    let found = this.#writes?.get(nameOfSeek(key, timestamp));
    if (found === undefined) {
      const row = this.#engine.first("write", versionRange(key, timestamp), null);
      if (row instanceof Promise) {
        this.#fetches.push(this.#fetchRun(key, timestamp, row));
        return null;
      }
      found = readWrite(row);
    }
    if (timestamp === timestampMax) this.#newest = { key, found };
    return found;
  }

  areWritesBefore(key: Key, timestamp: Timestamp): boolean {
    return this.#writeTimes?.areBefore(key, timestamp) ?? false;
  }

  async #fetchLock(name: string, record: Promise<Buffer | null>): Promise<void> {
    this.#locks ??= new Map();
    this.#locks.set(name, readLock(await record));
  }

  /**
   * An action that searches for a value reads record after record, and is rerun after each miss.
   * Each fetch therefore doubles the read-ahead.
   */
  async #fetchRun(key: Key, from: Timestamp, row: Promise<EngineRow | null>): Promise<void> {
    const rows = this.#runRows;
    this.#runRows = Math.min(2 * rows, runRowsMax);
    this.#writes ??= new Map();
    let moment = from;
    let found = readWrite(await row);
    for (let count = 1; ; count += 1) {
      this.#writes.set(nameOfSeek(key, moment), found);
      const next = found === null ? null : nextMoment(found);
      if (next === null || count === rows) return;
      moment = next;
      found = readWrite(await this.#engine.first("write", versionRange(key, moment), null));
    }
  }

  /** True if a record that is still being fetched has read as missing. */
  get hasMissed(): boolean {
    return this.#fetches.length > 0;
  }

  /** Returns the pending fetches, or null if there was no miss and the last decision is valid. */
  takeFetches(): Promise<unknown> | null {
    if (this.#fetches.length === 0) return null;
    const fetches = this.#fetches;
    this.#fetches = [];
    return Promise.all(fetches);
  }
}

export function readLock(record: Buffer | null): Lock | null {
  if (record === null) return null;
  const lock = decodeLock(record);
  if (!lock.ok) throw new IoError("corrupt", `a lock is malformed: ${lock.error}`);
  return lock.value;
}

function readWrite(row: EngineRow | null): CommittedWrite | null {
  if (row === null) return null;
  const version = decodeVersionKey(row.key);
  const write = decodeWrite(row.value);
  if (version.ok && write.ok) return { commitTs: version.value.timestamp, write: write.value };
  throw new IoError("corrupt", `the record ${row.key.toString("hex")} is malformed`);
}

function nameOfSeek(key: Key, timestamp: Timestamp): string {
  return `${timestamp} ${nameOf(key)}`;
}
