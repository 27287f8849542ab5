// The table files of the RocksDB engine, in a folder of their own:
//
//   N.staged    belongs to the caller
//   N.taken     belongs to a batch that is being written; RocksDB removes it once it has ingested it

import { createReadStream } from "node:fs";
import { mkdir, open, readdir, rename, rm, statfs, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import {
  copyForRetry,
  type Database,
  type OpenSst,
  type Snapshot,
  SstRows,
  type TableRewrite,
  type TableSummary,
} from "@sampan/rocksdb";
import type {
  EngineBounds,
  EngineRow,
  EngineSnapshot,
  Family,
  StagedFile,
  StagedTable,
  Table,
  TableFiles,
} from "../engine.ts";

/** This many of the database's read threads may be writing tables. */
export const tableThreads = 2;
const chunkBytes = 256 * 1024;
/** A file is started only if this many would fit, because a full disk would also stop the WAL. */
const freeFilesMin = 4;

export class DiskTables implements TableFiles {
  readonly #database: Database;
  readonly #directory: string;
  readonly #fileBytesMax: number;
  readonly #threads = new Semaphore(tableThreads);
  #lastFile = 0;
  /** How often files were ingested since the engine was opened. */
  ingestions = 0;

  constructor(database: Database, directory: string, fileBytesMax: number) {
    this.#database = database;
    this.#directory = directory;
    this.#fileBytesMax = fileBytesMax;
  }

  export(family: Family, bounds: EngineBounds, at: EngineSnapshot): Promise<StagedTable | null> {
    const source = { ...bounds, snapshot: at as Snapshot };
    return this.#writeTable(family, (path) =>
      this.#database.exportTable(family, source, { path, fileBytesMax: this.#fileBytesMax }),
    );
  }

  build(family: Family, rows: Iterable<EngineRow>): Promise<StagedTable | null> {
    const packed = new SstRows();
    for (const { key, value } of rows) packed.add(key, value);
    return this.#writeTable(family, (path) => this.#database.buildTable(family, packed, path));
  }

  rewrite(
    source: { readonly writes: OpenSst; readonly values: OpenSst | null },
    rewrite: TableRewrite,
  ): Promise<StagedTable[]> {
    const from = { writes: source.writes.database, values: source.values?.database ?? null };
    return this.#stage((writesPath, writesFile) =>
      this.#stage(async (valuesPath, valuesFile) => {
        const paths = [writesPath, valuesPath] as const;
        const [writes, values] = await this.#database.rewriteTables(from, rewrite, paths);
        const tables: StagedTable[] = [];
        if (writes) tables.push({ ...writes, family: "write", file: writesFile });
        if (values) tables.push({ ...values, family: "default", file: valuesFile });
        return tables;
      }),
    );
  }

  store(content: AsyncIterable<Uint8Array>): Promise<StagedFile> {
    return this.#stage(async (path, file) => {
      await writeFile(path, content, { flush: true });
      return file;
    });
  }

  async *read(file: StagedFile): AsyncIterable<Buffer> {
    try {
      yield* createReadStream(this.#path(file, "staged"), { highWaterMark: chunkBytes });
    } catch (error) {
      throwFileError(error);
    }
  }

  remove(file: StagedFile): Promise<void> {
    // The next start removes what cannot be removed now.
    return rm(this.#path(file, "staged")).catch(() => undefined);
  }

  /** Makes a table's file part of a batch. It survives a power loss after `syncTaken`. */
  async take(table: Table): Promise<StagedTable> {
    if (typeof table.file === "number") {
      await rename(this.#path(table.file, "staged"), this.#path(table.file, "taken"));
      return { ...table, file: table.file };
    }
    const file = await this.#nextFile();
    await writeFile(this.#path(file, "taken"), table.file, { flush: true });
    return { ...table, file };
  }

  syncTaken(): Promise<void> {
    return syncDirectory(this.#directory);
  }

  ingest(family: Family, files: readonly StagedFile[]): Promise<void> {
    const paths = files.map((file) => this.#path(file, "taken"));
    return this.#database.ingest(family, paths).then(() => {
      this.ingestions += 1;
    });
  }

  /** Like `ingest`, after a crash that may have come before, during or after it. */
  async ingestAgain(family: Family, files: readonly StagedFile[]): Promise<void> {
    const present = new Set(await this.#list());
    for (const file of files) {
      const [taken, copy] = [this.#path(file, "taken"), this.#path(file, "staged")];
      if (!present.has(taken)) continue;
      await copyForRetry(taken, copy);
      await this.#database.ingest(family, [copy]);
      await rm(taken);
    }
  }

  /** Removes what an earlier process has left. */
  async removeAll(state: "staged" | "taken"): Promise<void> {
    for (const path of await this.#list()) if (path.endsWith(state)) await rm(path);
  }

  async #list(): Promise<string[]> {
    const names = await readdir(this.#directory).catch((error: unknown) =>
      errorCode(error) === "ENOENT" ? [] : throwFileError(error),
    );
    return names.map((name) => join(this.#directory, name));
  }

  #writeTable(
    family: Family,
    write: (path: string) => Promise<TableSummary | null>,
  ): Promise<StagedTable | null> {
    return this.#threads.run(1, () =>
      this.#stage(async (path, file) => {
        const summary = await write(path);
        return summary && { ...summary, family, file };
      }),
    );
  }

  async #stage<T>(write: (path: string, file: StagedFile) => Promise<T>): Promise<T> {
    const file = await this.#nextFile().catch(throwFileError);
    try {
      const { bavail, bsize } = await statfs(this.#directory);
      if (bavail * bsize < freeFilesMin * this.#fileBytesMax) {
        throw new IoError("disk-full", `${this.#directory} has no space for a table file`);
      }
      return await write(this.#path(file, "staged"), file);
    } catch (error) {
      await this.remove(file);
      return throwFileError(error);
    }
  }

  async #nextFile(): Promise<StagedFile> {
    if (this.#lastFile === 0) {
      await mkdir(this.#directory, { recursive: true });
      await syncDirectory(dirname(this.#directory));
    }
    this.#lastFile += 1;
    return this.#lastFile;
  }

  #path(file: StagedFile, state: "staged" | "taken"): string {
    return join(this.#directory, `${file}.${state}`);
  }
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, "r");
  await directory.sync().finally(() => directory.close());
}

/** Throws the error, as an `IoError` if it is from the file system. */
export function throwFileError(error: unknown): never {
  if (typeof error !== "object" || error === null || !("syscall" in error)) throw error;
  throw new IoError(errorCode(error) === "ENOSPC" ? "disk-full" : "io", errorMessage(error), error);
}
