// In-memory summaries that save engine reads: which keys may be locked, and when keys were last
// written. Every write to the store's engine passes through here, whether it comes from a command
// or from a Raft group.

import type { Timestamp } from "../../core/index.ts";
import type { Engine, WriteBatch } from "../../engine/engine.ts";
import { withWrites } from "../../engine/with-writes.ts";
import { eachKey, type KeyChange } from "../../engine/write-batch.ts";
import { GarbageIndex } from "../garbage-index.ts";
import { CommitBound } from "./commit-bound.ts";
import { HeldLocks } from "./held-locks.ts";
import { NewestWrites } from "./newest-writes.ts";

export class KnownRecords {
  /** The given engine, wrapped so that every write updates the summaries. */
  readonly engine: Engine;
  readonly locks = new HeldLocks();
  readonly newest = new NewestWrites();
  /** Where the write CF has versions that GC has yet to examine, by commit timestamp. */
  readonly versions = new GarbageIndex();
  readonly #disk: Engine;
  readonly #bound = new CommitBound();
  #opened: Promise<void> | null = null;

  constructor(disk: Engine) {
    this.#disk = disk;
    this.engine = withWrites(disk, (batch, options) => this.#write(batch, options));
  }

  /** Loads the state from disk. Must be awaited before the first write, and is idempotent. */
  open(): Promise<void> {
    this.#opened ??= this.#open();
    return this.#opened;
  }

  async #open(): Promise<void> {
    const bound = await this.#bound.read(this.#disk);
    await this.locks.read(this.#disk);
    this.newest.begin(bound);
  }

  // hot path
  async #write(batch: WriteBatch, options: { readonly sync: boolean }): Promise<void> {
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
