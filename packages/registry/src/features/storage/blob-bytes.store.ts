// Sums the sizes of all blob records, a page at a time.

import type { Snapshot } from "@sampan/kv/txn";
import { blobRecords } from "../../content/blobs/blob-records.ts";
import { keyAfter } from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";

export interface BlobBytes {
  readonly bytes: number;
  /** Where the next page begins, or null after the last page. */
  readonly next: Uint8Array | null;
}

const pageRows = 1_000;

export async function sumBlobBytes(reader: Snapshot, from: Uint8Array | null): Promise<BlobBytes> {
  const all = blobRecords.range();
  const range = { start: from ?? all.start, end: all.end };
  const entries = await reader.scan(range, { limit: pageRows });
  const bytes = entries.reduce(
    (sum, { value }) => sum + (readable(value, blobRecords.decode)?.bytes ?? 0),
    0,
  );
  const last = entries.at(-1);
  return {
    bytes,
    next: entries.length < pageRows || last === undefined ? null : keyAfter(last.key),
  };
}
