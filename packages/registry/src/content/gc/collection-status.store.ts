// Counts the items in the garbage collector's queues.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { blobRecords } from "../blobs/blob-records.ts";
import { readBlobUses } from "../blobs/blob-uses.ts";
import { type CollectionStage, listWork, type WorkRow } from "./work-queue.ts";

export interface StageStatus {
  readonly links: number;
  readonly blobs: number;
  readonly manifests: number;
  /** Total size of the blobs. */
  readonly bytes: number;
  /** When the oldest row was queued, in milliseconds since the epoch; null if there is none. */
  readonly oldestMs: number | null;
  /** False if the queue holds more than was counted. */
  readonly isWhole: boolean;
}

const rowsPage = 256;
const pagesMax = 40;

/** Counts at most about ten thousand rows. */
export async function countWork(reader: Reader, stage: CollectionStage): Promise<StageStatus> {
  const status = { links: 0, blobs: 0, manifests: 0, bytes: 0, oldestMs: null as number | null };
  let after: Uint8Array | null = null;
  for (let page = 0; page < pagesMax; page += 1) {
    const rows: WorkRow[] = await listWork(reader, stage, { after, limit: rowsPage });
    status.oldestMs ??= rows[0]?.atMs ?? null;
    await count(reader, stage, rows, status);
    after = rows.at(-1)?.key ?? null;
    if (rows.length < rowsPage) return { ...status, isWhole: true };
  }
  return { ...status, isWhole: false };
}

async function count(
  reader: Reader,
  stage: CollectionStage,
  rows: readonly WorkRow[],
  status: { links: number; blobs: number; manifests: number; bytes: number },
): Promise<void> {
  const items = rows.flatMap((row) => row.items);
  const digests = stage === "freed" ? await unusedBlobsOf(reader, rows) : rows.flatMap(blobsOf);
  for (const blob of await blobRecords.readable.getMany(reader, digests)) {
    status.bytes += blob?.bytes ?? 0;
  }
  status.blobs += digests.length;
  status.links += items.filter(({ kind }) => kind === "link").length;
  status.manifests += items.filter(({ kind }) => kind === "content").length;
}

const blobsOf = ({ items }: WorkRow): Digest[] =>
  items.filter(({ kind }) => kind === "blob").map(({ digest }) => digest);

/** An entry of the recycle bin releases all its blobs, including those that are still in use. */
async function unusedBlobsOf(reader: Reader, rows: readonly WorkRow[]): Promise<Digest[]> {
  const digests = rows.flatMap((row) => [...new Set(blobsOf(row))]);
  const uses = await readBlobUses(reader, new Set(digests));
  return digests.filter((digest) => {
    const use = uses.get(digest);
    return use?.isWhole === true && use.naming.size === 0 && !use.isLeased;
  });
}
