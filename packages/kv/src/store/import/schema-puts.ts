// BR restores the schema changes in a log by itself, and sends their MVCC records with `RawBatchPut`. A
// transactional cluster parses these, and writes them like any restored version. No raw row is ever stored.
//
// All write records have one new commit timestamp, so a key's later record replaces its earlier one.

import {
  isSuperseded,
  newestVersion,
  type RestoreTimes,
  restoreVersion,
} from "../../core/actions/restore.ts";
import { type Modify, type MvccReader, putValue, versionKey } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import { keySizeError } from "../key-size.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";
import { parseEntry, type RestoredEntry } from "./log-entries.ts";

export async function putSchemaRecords(
  scheduler: TxnScheduler,
  { cf, context, pairs }: RequestOf<"rawBatchPut">,
): Promise<Draft<ResponseOf<"rawBatchPut">>> {
  const refuse = (reason: string) => ({ error: `cannot restore a schema record: ${reason}` });
  const now = await scheduler.fetchTime();
  const entries: RestoredEntry[] = [];
  for (const { key, value } of pairs) {
    const entry = parseEntry(cf, [key], value);
    if (entry === null) continue;
    if (entry === "malformed") return refuse("it is malformed, and this cluster takes no raw keys");
    if (entry.family === "write" && entry.commitTs > now)
      return refuse("its commit is in the future");
    const tooLarge = keySizeError(entry.key, null);
    if (tooLarge !== null) return refuse(tooLarge);
    entries.push(entry);
  }
  const values = await Promise.all(
    entries.map(({ key, startTs, value }) =>
      value === "separate" ? scheduler.engine.get("default", versionKey(key, startTs), null) : null,
    ),
  );
  const keys = entries.map(({ key }) => key);
  const written = await scheduler.write({ context, keys, hasValues: true }, (reader) => ({
    modifies: entries.flatMap((entry, at) =>
      decide(reader, entry, values[at] ?? null, { now, safePoint: scheduler.safePoint.value }),
    ),
    isImported: true,
    now,
  }));
  return written.ok ? {} : { regionError: written.error };
}

function decide(
  reader: MvccReader,
  entry: RestoredEntry,
  separateValue: Uint8Array | null,
  times: RestoreTimes,
): Modify[] {
  const { key, startTs } = entry;
  if (entry.family === "default")
    return entry.value === null ? [] : [putValue(key, startTs, entry.value)];
  const newest = newestVersion(reader, key);
  if (isSuperseded(entry, newest)) return [];
  // If an earlier restore had the same change, GC would delete the value together with that one's record.
  const wasRestored =
    newestVersion(reader, key, entry.commitTs - 1n).found?.write.restoredAbove !== undefined;
  if (!wasRestored || separateValue === null) return restoreVersion(entry, newest, times);
  return restoreVersion({ ...entry, startTs: entry.commitTs, value: separateValue }, newest, times);
}
