// Gives a batch with tables the guarantees of any other batch. RocksDB ingests into one column family at a
// time, and outside its WAL, so such a batch takes several steps:
//
//   1. The changes before the first table are written and synced, together with a record of the rest of
//      the batch (raft CF, key 01 75).
//   2. The tables at the start of the rest are ingested.
//   3. What follows them is written as in step 1. The last write deletes the record.
//
// Meanwhile, readers see the state from before the batch, and later batches wait. After a crash, `recover`
// continues from the record before anything reads the engine.

import { IoError } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import { createGarbageLimit } from "@sampan/env/garbage";
import type { Database } from "@sampan/rocksdb";
import { families, type Table } from "../engine.ts";
import { addChange, createWriteBatch, decodeWriteBatch } from "../write-batch.ts";
import { type DiskTables, throwFileError } from "./disk-tables.ts";
import { putTable, tableOf, tablesIn } from "./tables.ts";

type WriteOptions = { readonly sync: boolean };

interface WaitingBatch {
  readonly encoded: Buffer;
  readonly options: WriteOptions;
  readonly hasTables: boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

const restKey = Buffer.of(0x01, 0x75);
/** While this much waits behind a batch with tables, further batches fail with `busy`. */
const waitingBytesMax = 64 * 1024 * 1024;

export class DiskWrites {
  readonly #database: Database;
  readonly #tables: DiskTables;
  readonly #waiting: WaitingBatch[] = [];
  #waitingBytes = 0;
  #draining: Promise<void> | null = null;
  /** Held while a batch is partly written. */
  readonly #partial = new Mutex();
  /** A replicated table leaves several dead copies, for which V8 would collect the whole heap. */
  readonly #limitGarbage = createGarbageLimit("young");
  #failure: unknown = null;
  #isClosing = false;

  constructor(database: Database, tables: DiskTables) {
    this.#database = database;
    this.#tables = tables;
  }

  /** Must be awaited before the engine is used. */
  async recover(): Promise<void> {
    await this.#tables.removeAll("staged");
    const rest = await this.#database.get("raft", restKey, null);
    if (rest !== null) {
      await this.#writeSteps(rest, "ingestAgain");
      // The numbers of files start again, so the record must never come back.
      await this.#database.write(createWriteBatch().encoded(), { sync: true });
    }
    await this.#tables.removeAll("taken");
  }

  // hot path
  write(encoded: Buffer, options: WriteOptions): Promise<void> {
    if (this.#isClosing) return Promise.reject(new IoError("closed", "the engine is closed"));
    if (this.#failure !== null) return Promise.reject(this.#failure);
    const hasTables = tablesIn(encoded).length > 0;
    if (!hasTables && this.#draining === null) return this.#database.write(encoded, options);
    if (this.#waitingBytes >= waitingBytesMax) {
      return Promise.reject(new IoError("busy", "too many writes are waiting for an ingestion"));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ encoded: Buffer.from(encoded), options, hasTables, resolve, reject });
      this.#waitingBytes += encoded.length;
      this.#draining ??= this.#drain();
    });
  }

  /** A checkpoint has no staged files, so it must not have part of a batch either. */
  checkpoint(directory: string): Promise<void> {
    return this.#partial.run(() =>
      this.#failure === null ? this.#database.checkpoint(directory) : Promise.reject(this.#failure),
    );
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    if (this.#draining !== null) await this.#draining;
    await this.#database.close();
  }

  async #drain(): Promise<void> {
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      const { encoded, hasTables, options, reject, resolve } = next;
      this.#waitingBytes -= encoded.length;
      if (this.#failure !== null) reject(this.#failure);
      else if (hasTables)
        await this.#partial.run(() => this.#ingest(encoded)).then(resolve, reject);
      else this.#database.write(encoded, options).then(resolve, reject);
    }
    this.#draining = null;
  }

  async #ingest(encoded: Buffer): Promise<void> {
    // The frozen state must have all earlier batches, which are acknowledged before this empty one.
    await this.#database.write(createWriteBatch().encoded(), { sync: false });
    try {
      const taken = await this.#takeFiles(encoded).catch(throwFileError);
      const thaw = this.#database.freezeReads();
      await this.#writeSteps(taken, "ingest");
      thaw();
      this.#limitGarbage();
    } catch (error) {
      // Reads stay frozen, so that they never see part of the batch.
      this.#failure = error;
      throw error;
    }
  }

  /** Returns the same batch, but with a durable file for each table. */
  async #takeFiles(encoded: Buffer): Promise<Buffer> {
    const batch = createWriteBatch();
    for (const change of decodeWriteBatch(encoded)) {
      const table = tableOf(change);
      if (table === null) addChange(batch, change);
      else putTable(batch, await this.#tables.take(table));
    }
    await this.#tables.syncTaken();
    return batch.encoded();
  }

  async #writeSteps(encoded: Buffer, how: "ingest" | "ingestAgain"): Promise<void> {
    for (let step = firstStep(encoded); ; step = firstStep(step.after.encoded())) {
      const { after, before, tables } = step;
      if (tables.length === 0) {
        before.delete("raft", restKey);
        // This needs no sync, because the record has the same changes.
        return await this.#database.write(before.encoded(), { sync: false });
      }
      const rest = createWriteBatch();
      for (const table of tables) putTable(rest, table);
      rest.append(after.encoded());
      before.put("raft", restKey, rest.encoded());
      await this.#database.write(before.encoded(), { sync: true });
      for (const family of families) {
        const files = tables.flatMap((table) =>
          table.family === family ? Number(table.file) : [],
        );
        if (files.length > 0) await this.#tables[how](family, files);
      }
    }
  }
}

/** Divides a batch at its first run of tables. Within a family, the tables of a run ascend. */
function firstStep(encoded: Buffer) {
  const [before, after] = [createWriteBatch(), createWriteBatch()];
  const tables: Table[] = [];
  const continuesRun = ({ family, first }: Table): boolean => {
    const previous = tables.findLast((table) => table.family === family);
    return after.count === 0 && (previous === undefined || previous.last.compare(first) < 0);
  };
  for (const change of decodeWriteBatch(encoded)) {
    const table = tableOf(change);
    if (table !== null && continuesRun(table)) tables.push(table);
    else addChange(tables.length === 0 ? before : after, change);
  }
  return { before, tables, after };
}
