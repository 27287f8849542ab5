// Exported CSV files. They are stored as compressed chunks, so any registry process can serve them.
// A file's record is written before the chunks and deleted with them, so a crash leaves no chunk
// that the cleanup cannot find.

import { promisify } from "node:util";
import { deflateRaw, inflateRaw } from "node:zlib";
import { IoError, ok } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  fields,
  json,
  runTransaction,
  snapshotPerRead,
  table,
  text,
  u32,
  withSnapshot,
} from "../../base/index.ts";
import { deflated } from "../../content/index.ts";

export interface ExportFile {
  readonly id: string;
  /** The job vendor that the export belongs to. */
  readonly owner: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
}

export const exportLifetimeMs = 24 * 3_600_000;
/** The size of a chunk before compression. */
export const chunkBytes = 1024 * 1024;

const batchSize = 1_000;

export const exportRecords = table({
  prefix: ["securityHub", 1],
  key: text,
  value: json<ExportFile>(),
  name: "the vulnerability export",
  repair: ({ transaction }, id) => removeExport(transaction, id),
});

export const exportChunks = table({
  prefix: ["securityHub", 2],
  key: fields({ id: text, index: u32 }),
  value: deflated,
  name: ({ id }) => `a part of the vulnerability export ${id}`,
  repair: ({ transaction }, { id }) => removeExport(transaction, id),
});

export function isExpired(file: ExportFile, nowMs: number): boolean {
  return nowMs >= file.createdMs + exportLifetimeMs;
}

export function createExportFile(store: Store, file: ExportFile): Promise<void> {
  return write(store, (transaction) => exportRecords.put(transaction, file.id, file));
}

export async function putChunk(
  store: Store,
  id: string,
  index: number,
  content: Uint8Array,
): Promise<void> {
  const compressed = await promisify(deflateRaw)(content);
  await write(store, (transaction) => transaction.put(exportChunks.key({ id, index }), compressed)); // tidy: compressed off the main thread
}

/** Yields the file's content. Throws if the file is deleted meanwhile, so it is never truncated. */
export async function* readChunks(store: Store, id: string, count: number): AsyncGenerator<Buffer> {
  for (let index = 0; index < count; index += 1) {
    const value = await withSnapshot(
      store,
      (reader) => reader.get(exportChunks.key({ id, index })), // tidy: inflated off the main thread
    );
    if (value === null)
      throw new IoError("not-found", "the export was deleted during the download");
    yield await promisify(inflateRaw)(value);
  }
}

export async function* exportFiles(store: Store): AsyncGenerator<ExportFile> {
  const pages = exportRecords.readable.pages(snapshotPerRead(store), exportRecords.range(), {
    limit: batchSize,
  });
  for await (const page of pages) for (const { value } of page) yield value;
}

export function deleteExportFile(store: Store, id: string): Promise<void> {
  return write(store, (transaction) => removeExport(transaction, id));
}

/** The size limit of an export keeps its chunks within one batch. */
async function removeExport(transaction: Transaction, id: string): Promise<null> {
  const chunks = await exportChunks.scanIds(transaction, exportChunks.range({ id }), {
    limit: batchSize,
  });
  for (const chunk of chunks) exportChunks.delete(transaction, chunk);
  exportRecords.delete(transaction, id);
  return null;
}

async function write(store: Store, change: (transaction: Transaction) => unknown): Promise<void> {
  const result = await runTransaction<null, never>(store, async (transaction) => {
    await change(transaction);
    return ok(null);
  });
  if (!result.ok) throw new IoError("unavailable", `cannot store the export: ${result.error.code}`);
}
