// The rows that importers have written and not yet ingested. A "file", as the protocol calls it, is
// a series of chunks in the local engine. Files are neither replicated nor durable, because an
// importer writes a file again if its ingest fails.

import { type Clock, IoError } from "@sampan/env";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";

/** `01 69 | file (u64) | chunk (u32)` in the raft CF; see store-records.ts. */
const bounds = { lower: Buffer.of(0x01, 0x69), upper: Buffer.of(0x01, 0x6a) };

export interface StagingLimits {
  readonly filesMax: number;
  /** The limit of all files together. */
  readonly bytesMax: number;
  /** A file that is not written or read for this long is deleted. */
  readonly idleMsMax: number;
}

export const stagingLimitsDefault: StagingLimits = {
  filesMax: 1_024,
  bytesMax: 4 * 1024 ** 3,
  idleMsMax: 15 * 60_000,
};

interface StagedFile {
  chunks: number;
  bytes: number;
  usedAtMs: number;
}

export class StagedFiles {
  readonly #clock: Clock;
  readonly #engine: Engine;
  readonly #limits: StagingLimits;
  readonly #files = new Map<number, StagedFile>();
  #lastId = 0;
  #bytes = 0;
  #cleared: Promise<void> | null = null;

  constructor(clock: Clock, engine: Engine, limits: StagingLimits) {
    this.#clock = clock;
    this.#engine = engine;
    this.#limits = limits;
  }

  has(id: number): boolean {
    return this.#files.has(id);
  }

  /** Returns the new file's ID. Fails with `busy` at the limit. */
  async create(): Promise<number> {
    await this.expire();
    const { filesMax } = this.#limits;
    if (this.#files.size >= filesMax) {
      throw new IoError("busy", `${filesMax} imported files are already waiting to be ingested`);
    }
    this.#lastId += 1;
    this.#files.set(this.#lastId, { chunks: 0, bytes: 0, usedAtMs: this.#clock.monotonic() });
    return this.#lastId;
  }

  /** Fails with `busy` at the limit, or if the file has expired. */
  async append(id: number, chunk: Uint8Array): Promise<void> {
    const file = this.#use(id);
    const { bytesMax } = this.#limits;
    if (this.#bytes + chunk.length > bytesMax) {
      throw new IoError(
        "busy",
        `the imports waiting to be ingested would exceed ${bytesMax} bytes`,
      );
    }
    const batch = createWriteBatch();
    batch.put("raft", keyOf(id, file.chunks), chunk);
    file.chunks += 1;
    file.bytes += chunk.length;
    this.#bytes += chunk.length;
    await this.#engine.write(batch, { sync: false });
  }

  /** Yields the chunks [from, to), or fails with `busy` if the file is deleted meanwhile. */
  async *read(id: number, from = 0, to = Infinity): AsyncGenerator<Uint8Array> {
    for (let at = from; at < Math.min(to, this.#use(id).chunks); at += 1) {
      const chunk = await this.#engine.get("raft", keyOf(id, at), null);
      if (chunk === null) throw expired();
      yield chunk;
    }
  }

  async delete(id: number): Promise<void> {
    const file = this.#files.get(id);
    if (file === undefined) return;
    this.#files.delete(id);
    this.#bytes -= file.bytes;
    const batch = createWriteBatch();
    for (let at = 0; at < file.chunks; at += 1) batch.delete("raft", keyOf(id, at));
    if (batch.count > 0) await this.#engine.write(batch, { sync: false });
  }

  /** Deletes the idle files, and those from before the store started. */
  async expire(): Promise<void> {
    this.#cleared ??= this.#clear().catch((error: unknown) => {
      this.#cleared = null;
      throw error;
    });
    await this.#cleared;
    const oldestMs = this.#clock.monotonic() - this.#limits.idleMsMax;
    for (const [id, { usedAtMs }] of this.#files) if (usedAtMs <= oldestMs) await this.delete(id);
  }

  async #clear(): Promise<void> {
    const range = { ...bounds, reverse: false, snapshot: null, keysOnly: true };
    const rows = this.#engine.iterate("raft", range);
    try {
      if (!(await rows.next())) return;
    } finally {
      rows.close();
    }
    const batch = createWriteBatch();
    batch.deleteRange("raft", bounds.lower, bounds.upper);
    await this.#engine.write(batch, { sync: false });
  }

  #use(id: number): StagedFile {
    const file = this.#files.get(id);
    if (file === undefined) throw expired();
    file.usedAtMs = this.#clock.monotonic();
    return file;
  }
}

function expired(): IoError {
  return new IoError("busy", "the imported file has expired; write it again");
}

function keyOf(id: number, chunk: number): Buffer {
  const key = Buffer.concat([bounds.lower], 14);
  key.writeBigUInt64BE(BigInt(id), 2);
  key.writeUInt32BE(chunk, 10);
  return key;
}
