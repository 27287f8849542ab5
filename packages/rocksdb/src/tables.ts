// Table files that are written for ingestion.

import { copyFile, open } from "node:fs/promises";
import { packedBytes, packInto } from "./packed.ts";

export interface TableSummary {
  /** The first and the last key. */
  readonly first: Buffer;
  readonly last: Buffer;
  readonly rows: number;
  /** The size of the keys and values. */
  readonly rowBytes: number;
  readonly fileBytes: number;
  /** The latest timestamp of a key in a family with `hasVersions`, and otherwise 0. */
  readonly newestTs: bigint;
}

/** How the puts of a backup's files become those of new tables. */
export interface TableRewrite {
  /** The key in the files at which to start. */
  readonly lower: Uint8Array;
  /** The new user key before which to end. An empty one sets no limit. */
  readonly end: Uint8Array;
  /** The rows end at the first user key without the old prefix. */
  readonly oldPrefix: Uint8Array;
  readonly newPrefix: Uint8Array;
  /** The inverted timestamp of all new keys. If it is empty, the rows keep their timestamps. */
  readonly version: Uint8Array;
  /** With a `version`, this replaces the type and the start_ts of each write record. */
  readonly recordStart: Uint8Array;
  /** This replaces the fields that follow a write record's value. */
  readonly recordEnd: Uint8Array;
  /** About how large the keys and values of both tables may be together. */
  readonly rowBytesMax: number;
  /** The rows end before a longer user key. */
  readonly keyBytesMax: number;
}

export function packRewrite(rewrite: TableRewrite, paths: readonly string[]) {
  const { end, lower, newPrefix, oldPrefix, recordEnd, recordStart, version } = rewrite;
  const items = [lower, end, oldPrefix, newPrefix, version, recordStart, recordEnd];
  items.push(...paths.map((path) => Buffer.from(path)));
  const packed = Buffer.alloc(packedBytes(items));
  packInto(packed, items);
  return [packed, rewrite.rowBytesMax, rewrite.keyBytesMax] as const;
}

/** The end of the property's name. Its eight bytes follow. */
const sequenceProperty = "external_sst_file.global_seqno";
/** The properties are uncompressed, and only a small index and the footer come after them. */
const tailBytes = 16 * 1024;

/**
 * Copies a file whose ingestion was interrupted, so that the copy can be ingested. The original may
 * already be a hard link of a live file. RocksDB 7 also writes a sequence number into a file that it
 * ingests, and refuses a file that has one.
 */
export async function copyForRetry(path: string, copyPath: string): Promise<void> {
  await copyFile(path, copyPath);
  const copy = await open(copyPath, "r+");
  try {
    const start = Math.max(0, (await copy.stat()).size - tailBytes);
    const { buffer } = await copy.read(Buffer.alloc(tailBytes), 0, tailBytes, start);
    const at = buffer.lastIndexOf(sequenceProperty);
    if (at >= 0) await copy.write(Buffer.alloc(8), 0, 8, start + at + sequenceProperty.length);
    await copy.sync();
  } finally {
    await copy.close();
  }
}
