// The last step of every write to the store's data, whether it comes from a command, a Raft group or
// garbage collection: it updates the in-memory summaries that save reads, and writes the batch.

import { type Clock, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { ApiVersion, Timestamp } from "../core/index.ts";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import { withWrites } from "../engine/with-writes.ts";
import { createWriteBatch, eachKey, type KeyChange } from "../engine/write-batch.ts";
import { GarbageIndex } from "./garbage-index.ts";
import { ExpiredRows } from "./raw/expired-rows.ts";
import { CommitBound } from "./transactional/commit-bound.ts";
import { HeldLocks } from "./transactional/held-locks.ts";
import { NewestWrites } from "./transactional/newest-writes.ts";

/** How often the set of locks is rebuilt while it is over its limit. */
const recoverIntervalMs = 10_000;
/** No lock has this key, so deleting it is a write that changes nothing. */
const noLock = Buffer.of(0);

export class Applier {
  /** The engine that the rest of the store uses. It reads from the disk, and writes through `write`. */
  readonly engine: Engine;
  /** Which keys may be locked. */
  readonly locks = new HeldLocks();
  /** When keys were last written. */
  readonly newest = new NewestWrites();
  /** Where the write CF has versions that GC has yet to examine, by commit timestamp. */
  readonly versions = new GarbageIndex();
  /** Where raw values will expire. */
  readonly expiry: ExpiredRows;
  readonly #clock: Clock;
  readonly #disk: Engine;
  readonly #bound = new CommitBound();

  constructor(clock: Clock, disk: Engine, apiVersion: ApiVersion) {
    this.#clock = clock;
    this.#disk = disk;
    this.expiry = new ExpiredRows(clock, apiVersion);
    this.engine = withWrites(disk, (batch, options) => this.write(batch, options));
  }

  /** Loads the state from disk. Must be awaited once, before the first write. */
  async open(): Promise<void> {
    const bound = await this.#bound.read(this.#disk);
    await this.locks.read(this.#disk);
    this.newest.begin(bound);
  }

  /** Runs the background work until the signal is aborted. */
  run(signal: AbortSignal): Promise<void> {
    // The engine applies writes in order.
    const flushWrites = () => {
      const batch = createWriteBatch();
      batch.delete("lock", noLock);
      return this.#disk.write(batch, { sync: false });
    };
    const run = () =>
      this.locks.recover(this.#disk, flushWrites).catch((error: unknown) => {
        if (!(error instanceof IoError)) throw error;
      });
    const times = { intervalMs: recoverIntervalMs, delayMs: recoverIntervalMs };
    return runPeriodically(this.#clock, { ...times, run }, signal);
  }

  // hot path
  async write(batch: WriteBatch, options: { readonly sync: boolean }): Promise<void> {
    const { locks, newest } = this;
    const lockChanges: KeyChange[] = [];
    let last: Timestamp = 0n;
    eachKey(batch.encoded(), (change) => {
      const { family, key, type } = change;
      if (family === "lock") {
        if (type === "put") locks.add(key);
        // Copy the key, because the batch may be reused before the write completes.
        lockChanges.push({ ...change, key: Buffer.from(key) });
      } else if (family === "write" && type === "put") {
        const timestamp = newest.note(key);
        this.versions.note(key, timestamp);
        if (timestamp > last) last = timestamp;
      }
    });
    this.expiry.note(batch);
    const bound = this.#bound.raise(batch, last);
    await this.#disk.write(batch, options);
    if (bound !== null) this.#bound.keep(bound);
    // Apply in order: one batch may delete a key's lock and then put another.
    for (const { key, type } of lockChanges) {
      if (type === "put") locks.add(key);
      else locks.delete(key);
    }
  }
}
