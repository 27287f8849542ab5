// Counts the items in the garbage collector's queues.

import type { Reader } from "@sampan/kv/txn";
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
    for (const row of rows) await count(reader, row, status);
    after = rows.at(-1)?.key ?? null;
    if (rows.length < rowsPage) return { ...status, isWhole: true };
  }
  return { ...status, isWhole: false };
}

async function count(
  reader: Reader,
  { items, stage }: WorkRow,
  status: { links: number; blobs: number; manifests: number; bytes: number },
): Promise<void> {
  let digests = items.filter(({ kind }) => kind === "blob").map(({ digest }) => digest);
  if (stage === "freed") {
    // An entry of the recycle bin releases all its blobs, including those that are still in use.
    const uses = await readBlobUses(reader, digests);
    digests = [...uses]
      .filter(([, use]) => use.isWhole && use.naming.size === 0 && !use.isLeased)
      .map(([digest]) => digest);
  }
  for (const blob of await blobRecords.readable.getMany(reader, digests)) {
    status.bytes += blob?.bytes ?? 0;
  }
  status.blobs += digests.length;
  status.links += items.filter(({ kind }) => kind === "link").length;
  status.manifests += items.filter(({ kind }) => kind === "content").length;
}
