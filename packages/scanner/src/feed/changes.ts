// Finds the records that changed since a time, and downloads them one by one.

import { Mutex } from "@sampan/env/async";
import { listName } from "./file-names.ts";
import { connectionsMax } from "./http-source.ts";
import type { Input, Slice } from "./input.ts";
import { recordBytesMax } from "./limits.ts";
import { type Modified, readModifiedList } from "./modified-list.ts";
import { hasOwnFile } from "./record-id.ts";
import { addSkipped, noneSkipped, type Skipped } from "./skipped.ts";
import { type Source, StatusError, type Transfer } from "./source.ts";

export interface ChangesQuery {
  readonly afterMs: number;
  /** With it, records that are stored with their listed time or a later one are left out. */
  storedTimes?(ids: readonly string[]): Promise<(number | null)[]>;
}

export interface Changes {
  /** Newest first. */
  readonly records: readonly Modified[];
  /** The lines that could not be read. */
  readonly skipped: Skipped;
  /** False if there are more changes than one update downloads. */
  readonly isComplete: boolean;
}

export interface Downloaded {
  readonly input: Input;
  readonly skipped: Skipped;
  /** False if records are left for the next update. */
  readonly isComplete: boolean;
  /** The newest listed time of a record that has no file, or 0. */
  readonly missingMs: number;
}

/** An update downloads this much as single records, and leaves the rest to the next one. */
const singleRecordsMax = 100_000;
const singleBytesMax = 2 * 1024 ** 3;
/** If this many records have no file and none has one, the feed has no single records. */
const missingFilesMax = 100;
/** With more failed requests than this, the fault is the server's and not a record's. */
const failedRequestsMax = 10;
/** Object stores answer with these for a name that they do not have or do not accept. */
const missingStatuses = [400, 403, 410, 414];

/** Returns null if the ecosystem has no `modified_id.csv`, or no line of it can be read. */
export async function listChanges(
  source: Source,
  ecosystem: string,
  { afterMs, storedTimes }: ChangesQuery,
  signal: AbortSignal,
): Promise<Changes | null> {
  const chunks = await source.open(ecosystem, listName, signal);
  if (chunks === null) return null;
  const records = new Map<string, Modified>();
  const skipped = noneSkipped();
  let isReadable = false;
  for await (const page of readModifiedList(chunks, afterMs, skipped)) {
    isReadable = true;
    const times = (await storedTimes?.(page.map(({ id }) => id))) ?? [];
    for (const [index, record] of page.entries()) {
      if (record.modifiedMs <= (times[index] ?? -1) || records.has(record.id)) continue;
      if (records.size === singleRecordsMax) {
        return { records: [...records.values()], skipped, isComplete: false };
      }
      records.set(record.id, record);
    }
  }
  return isReadable ? { records: [...records.values()], skipped, isComplete: true } : null;
}

export async function downloadRecords(
  source: Source,
  ecosystem: string,
  records: readonly Modified[],
  { spool, signal, onProgress }: Transfer,
): Promise<Downloaded> {
  const file = await spool.create();
  const slices: Slice[] = [];
  const skipped = noneSkipped();
  const appending = new Mutex();
  const waiting = records.values();
  let offset = 0;
  let missingMs = 0;
  let failedRequests = 0;
  let hasFailed = false;

  async function download({ id, modifiedMs }: Modified): Promise<void> {
    const name = `${id}.json`;
    let chunks: AsyncIterable<Uint8Array> | null = null;
    let reason = "it is listed, but has no file";
    try {
      if (hasOwnFile(id)) chunks = await source.open(ecosystem, name, signal);
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      if (!missingStatuses.includes(error.status)) failedRequests += 1;
      if (failedRequests > failedRequestsMax) throw error;
      reason = `its request returned status ${error.status}`;
    }
    if (chunks === null) {
      missingMs = Math.max(missingMs, modifiedMs);
      addSkipped(skipped, id, reason);
      return;
    }
    const bytes = await readUpTo(chunks, recordBytesMax);
    await appending.run(async () => {
      slices.push({ name, offset, bytes: bytes?.length ?? recordBytesMax + 1 });
      if (bytes !== null) await spool.append(file, bytes);
      offset += bytes?.length ?? 0;
    });
  }

  async function downloadNext(): Promise<void> {
    for (const record of waiting) {
      const hasNoFiles = slices.length === 0 && skipped.count >= missingFilesMax;
      if (hasFailed || hasNoFiles || offset >= singleBytesMax) return;
      signal.throwIfAborted();
      await download(record);
      const done = slices.length + skipped.count;
      onProgress({ phase: "downloading", unit: "records", done, total: records.length });
    }
  }

  const workers = Array.from({ length: connectionsMax }, () =>
    downloadNext().catch((error: unknown) => {
      hasFailed = true;
      throw error;
    }),
  );
  // The file must not be closed while a download can still write to it.
  await Promise.allSettled(workers);
  await Promise.all(workers);
  const isComplete = failedRequests === 0 && slices.length + skipped.count === records.length;
  return { input: { type: "slices", fd: file.fd, slices }, skipped, isComplete, missingMs };
}

/** Returns null if there are more bytes than `limit`. */
async function readUpTo(chunks: AsyncIterable<Uint8Array>, limit: number): Promise<Buffer | null> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > limit) return null;
    parts.push(chunk);
  }
  return Buffer.concat(parts);
}
