// Exported CSV files. They are stored as compressed chunks, so any registry process can serve them.
//
//   kind 1  file:text          the owner and the creation time
//   kind 2  file:text n:u32    a deflated chunk
//
// The first record is written before the chunks and deleted with them, so a crash leaves no chunk
// that the cleanup cannot find.

import { promisify } from "node:util";
import { deflateRaw, inflateRaw } from "node:zlib";
import { IoError, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { textSegment, u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { snapshotPerRead, withSnapshot } from "../../meta/snapshot.ts";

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

const recordVersion = 1;
const batchSize = 1_000;
const filePrefix = featurePrefix("securityHub", 1);
const fileKey = (id: string) => bytes(filePrefix + textSegment(id));
const chunkPrefix = (id: string) => featurePrefix("securityHub", 2) + textSegment(id);
const chunkKey = (id: string, index: number) => bytes(chunkPrefix(id) + u32Segment(index));

export function isExpired(file: ExportFile, nowMs: number): boolean {
  return nowMs >= file.createdMs + exportLifetimeMs;
}

export async function findExportFile(reader: Reader, id: string): Promise<ExportFile | null> {
  const value = await reader.get(fileKey(id));
  return value === null ? null : decodeJson<ExportFile>(value, recordVersion);
}

export function createExportFile(store: Store, file: ExportFile): Promise<void> {
  return write(store, (transaction) => {
    transaction.put(fileKey(file.id), encodeJson(recordVersion, file));
  });
}

export async function putChunk(
  store: Store,
  id: string,
  index: number,
  content: Uint8Array,
): Promise<void> {
  const compressed = await promisify(deflateRaw)(content);
  await write(store, (transaction) => transaction.put(chunkKey(id, index), compressed));
}

/** Yields the file's content. Throws if the file is deleted meanwhile, so it is never truncated. */
export async function* readChunks(store: Store, id: string, count: number): AsyncGenerator<Buffer> {
  for (let index = 0; index < count; index += 1) {
    const value = await withSnapshot(store, (reader) => reader.get(chunkKey(id, index)));
    if (value === null)
      throw new IoError("not-found", "the export was deleted during the download");
    yield await promisify(inflateRaw)(value);
  }
}

export async function* exportFiles(store: Store): AsyncGenerator<ExportFile> {
  const range = under(filePrefix);
  for await (const page of scanPages(snapshotPerRead(store), range, { limit: batchSize })) {
    for (const { value } of page) yield decodeJson<ExportFile>(value, recordVersion);
  }
}

/** The size limit of an export keeps its chunks within one batch. */
export function deleteExportFile(store: Store, id: string): Promise<void> {
  return write(store, async (transaction) => {
    const options = { limit: batchSize, keysOnly: true };
    const chunks = await transaction.scan(under(chunkPrefix(id)), options);
    for (const { key } of chunks) transaction.delete(key);
    transaction.delete(fileKey(id));
  });
}

async function write(
  store: Store,
  change: (transaction: Transaction) => Promise<void> | void,
): Promise<void> {
  const result = await runTransaction<null, never>(store, async (transaction) => {
    await change(transaction);
    return ok(null);
  });
  if (!result.ok) throw new IoError("unavailable", `cannot store the export: ${result.error.code}`);
}
