// Table files that are written for ingestion.

import { copyFile, open } from "node:fs/promises";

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
