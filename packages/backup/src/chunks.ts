// Writes and reads the chunks of a backup. Each is a complete stream of items, compressed, then
// encrypted if there are keys. The manifest lists the size and hash of the stored bytes.

import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import { errorMessage, IoError } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import { type Destination, readWhole } from "./destinations/destination.ts";
import type { Keys } from "./encryption.ts";
import { decodeItems, encodeBatch, encodedBytes, encodeEnd } from "./items.ts";
import { backupFolder } from "./layout.ts";
import type { Item } from "./source.ts";

/** A chunk is written once its items reach this size. */
export const chunkTargetBytes = 2 * 1024 * 1024;
/** Stored or decompressed. It leaves room for the largest item after the target size. */
export const chunkBytesMax = 20 * 1024 * 1024;
export const chunksMax = 100_000;
/** Each piece of output costs a trip through the thread pool. */
const zlibChunkBytes = 512 * 1024;

export interface Chunk {
  readonly bytes: number;
  readonly digest: string;
}

/** The chunks of one kind in one backup. `records` also holds the files. */
export interface Series {
  readonly destination: Destination;
  readonly id: string;
  readonly kind: "records" | "blobs";
  readonly keys: Keys | null;
}

export interface ChunkWriter {
  add(items: readonly Item[]): Promise<void>;
  finish(): Promise<Chunk[]>;
}

export function createChunkWriter(series: Series, targetBytes: number): ChunkWriter {
  const chunks: Chunk[] = [];
  let frames: Buffer[] = [];
  let count = 0;
  let bytes = 0;

  async function flush(): Promise<void> {
    if (chunks.length === chunksMax) {
      throw new IoError("invalid", `the store exceeds a backup's limit of ${chunksMax} chunks`);
    }
    const plain = Buffer.concat([...frames, encodeEnd(count)]);
    frames = [];
    count = 0;
    bytes = 0;
    const number = chunks.length + 1;
    const compressed = await promisify(gzip)(plain, { level: 3, chunkSize: zlibChunkBytes });
    const stored = series.keys?.encrypt(number, compressed) ?? compressed;
    await series.destination.write(chunkPath(series, number), stored);
    chunks.push({ bytes: stored.length, digest: computeDigest(stored) });
  }

  return {
    async add(items) {
      for (let start = 0, end = 0; start < items.length; start = end) {
        do bytes += encodedBytes(items[end++] as Item);
        while (end < items.length && bytes < targetBytes);
        frames.push(encodeBatch(items.slice(start, end)));
        count += end - start;
        if (bytes >= targetBytes) await flush();
      }
    },
    async finish() {
      if (frames.length > 0) await flush();
      return chunks;
    },
  };
}

export async function* readSeries(
  series: Series,
  chunks: readonly Chunk[],
): AsyncGenerator<Item[]> {
  for (const [index, chunk] of chunks.entries()) yield* readChunk(series, index + 1, chunk);
}

/** Throws `corrupt` if the chunk is missing or damaged. */
export async function* readChunk(
  series: Series,
  number: number,
  chunk: Chunk,
): AsyncGenerator<Item[]> {
  const stored = await readStoredChunk(series, number, chunk);
  try {
    const compressed = series.keys?.decrypt(number, stored) ?? stored;
    const plain = await promisify(gunzip)(compressed, {
      maxOutputLength: chunkBytesMax,
      chunkSize: zlibChunkBytes,
    });
    for await (const batch of decodeItems([plain])) {
      if (batch.some(({ type }) => (type === "blob") !== (series.kind === "blobs"))) {
        throw new IoError("corrupt", "it has an item of the wrong type");
      }
      yield batch;
    }
  } catch (error) {
    throw damaged(series, number, `cannot be decoded (${errorMessage(error)})`);
  }
}

/** Checks the size and the hash, which needs no keys. */
export async function readStoredChunk(
  series: Series,
  number: number,
  chunk: Chunk,
): Promise<Buffer> {
  const stored = await readWhole(series.destination, chunkPath(series, number), chunkBytesMax);
  if (stored === null) throw damaged(series, number, "is missing");
  if (stored.length !== chunk.bytes) {
    throw damaged(series, number, `has ${stored.length} bytes instead of ${chunk.bytes}`);
  }
  if (computeDigest(stored) !== chunk.digest) {
    throw damaged(series, number, "does not match its hash in the manifest");
  }
  return stored;
}

function chunkPath({ id, kind }: Series, number: number): string {
  return `${backupFolder(id)}${kind}-${String(number).padStart(6, "0")}`;
}

function damaged(series: Series, number: number, problem: string): IoError {
  const what = `${chunkPath(series, number)} in ${series.destination.name}`;
  return new IoError("corrupt", `${what} ${problem}; use another backup`);
}
