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
  versionRange,
} from "../../core/index.ts";
import type { EngineReader, EngineRow } from "../../engine/engine.ts";
import type { HeldLocks } from "./held-locks.ts";

/** The largest read-ahead. */
const runRowsMax = 1024;

export class RecordReader implements MvccReader {
  readonly #engine: EngineReader;
  readonly #held: HeldLocks;
  /** Caches only records from disk. Rereading the engine's memory costs no more than caching it. */
  readonly #locks = new Map<string, Lock | null>();
  readonly #writes = new Map<string, CommittedWrite | null>();
  #fetches: Promise<void>[] = [];
  /** The number of records that the next `#fetchRun` reads. */
  #runRows = 1;

  constructor(engine: EngineReader, held: HeldLocks) {
    this.#engine = engine;
    this.#held = held;
  }

  lock(key: Key): Lock | null {
    if (this.#held.areNone) return null;
    const fetched = this.#locks.size === 0 ? undefined : this.#locks.get(nameOf(key));
    if (fetched !== undefined) return fetched;
    const name = dataKey(key);
    if (!this.#held.mayHave(name)) return null;
    const record = this.#engine.get("lock", name, null);
    if (!(record instanceof Promise)) return readLock(record);
    this.#fetches.push(this.#fetchLock(key, record));
    return null;
  }

  seekWrite(key: Key, timestamp: Timestamp): CommittedWrite | null {
    const fetched =
      this.#writes.size === 0 ? undefined : this.#writes.get(nameOfSeek(key, timestamp));
    if (fetched !== undefined) return fetched;
    const row = this.#engine.first("write", versionRange(key, timestamp), null);
    if (!(row instanceof Promise)) return readWrite(row);
    this.#fetches.push(this.#fetchRun(key, timestamp, row));
    return null;
  }

  async #fetchLock(key: Key, record: Promise<Buffer | null>): Promise<void> {
    this.#locks.set(nameOf(key), readLock(await record));
  }

  /**
   * An action that searches for a value reads record after record, and is rerun after each miss.
   * Each fetch therefore doubles the read-ahead.
   */
  async #fetchRun(key: Key, from: Timestamp, row: Promise<EngineRow | null>): Promise<void> {
    const rows = this.#runRows;
    this.#runRows = Math.min(2 * rows, runRowsMax);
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

function nameOf(key: Key): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}
