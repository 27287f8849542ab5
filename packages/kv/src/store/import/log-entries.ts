// Turns a section of a log file into the entries that a region restores.

import { type Clock, IoError } from "@sampan/env";
import type { RestoredVersion } from "../../core/actions/restore.ts";
import { decodeVersionKey, decodeWrite, type Key, type Timestamp } from "../../core/index.ts";
import type { KVMeta, RewriteRule } from "../../proto/import-sstpb.ts";
import { keySizeError } from "../key-size.ts";
import { decodeEntries } from "../log-backup/log-file.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { fitsInChunk } from "./stage-rows.ts";

export type RestoredEntry =
  | ({ readonly family: "write" } & RestoredVersion)
  | {
      readonly family: "default";
      readonly key: Key;
      readonly startTs: Timestamp;
      /** Null if the transaction was rolled back. */
      readonly value: Uint8Array | null;
    };

export interface Section {
  readonly meta: KVMeta;
  /** Its prefixes are those of encoded keys. */
  readonly rule: RewriteRule;
}

const entriesPerTick = 4_096;
const dataPrefix = Buffer.from("z");

export function timestampOf(entry: RestoredEntry): Timestamp {
  return entry.family === "write" ? entry.commitTs : entry.startTs;
}

/**
 * Parses a row as a log has it: the key is encoded and ends with a timestamp. `value` is null if the row
 * was deleted. Returns null for a row that changes no data, such as a lock or rollback record.
 */
export function parseEntry(
  family: string,
  keyParts: readonly Uint8Array[],
  value: Uint8Array | null,
): RestoredEntry | "malformed" | null {
  const version = decodeVersionKey(Buffer.concat([dataPrefix, ...keyParts]));
  if (!version.ok) return "malformed";
  const { key, timestamp } = version.value;
  // TiKV may log a repeated prewrite without its value.
  if (family === "default")
    return value?.length === 0 ? null : { family, key, startTs: timestamp, value };
  if (family !== "write") return "malformed";
  if (value === null) return null;
  const write = decodeWrite(value);
  if (!write.ok || timestamp === 0n) return "malformed";
  const { shortValue, startTs, type } = write.value;
  if (type !== "put" && type !== "delete") return null;
  const restored = type === "put" ? (shortValue ?? "separate") : null;
  return { family, key, startTs, commitTs: timestamp, value: restored };
}

/** Yields the entries in the range and the time span. Each chunk is sorted by key, and then newest first. */
export async function* selectEntries(
  clock: Clock,
  content: Buffer,
  { meta, rule: { newKeyPrefix, oldKeyPrefix } }: Section,
  { start, end }: KeyRange,
): AsyncIterable<readonly RestoredEntry[]> {
  let chunk: RestoredEntry[] = [];
  let bytes = 0;
  let count = 0;
  for (const { key, value } of decodeEntries(content)) {
    count += 1;
    if (count % entriesPerTick === 0) await clock.sleep(0);
    if (!key.subarray(0, oldKeyPrefix.length).equals(oldKeyPrefix)) {
      throw new IoError("invalid", `the log file ${meta.name} has a key outside the rewrite rule`);
    }
    const newKey = [newKeyPrefix, key.subarray(oldKeyPrefix.length)];
    const entry = parseEntry(meta.cf, newKey, meta.isDelete ? null : value);
    if (entry === "malformed")
      throw new IoError("corrupt", `the log file ${meta.name} has a malformed entry`);
    if (entry === null || timestampOf(entry) < meta.startTs || timestampOf(entry) > meta.restoreTs)
      continue;
    if (
      Buffer.compare(entry.key, start) < 0 ||
      (end !== null && Buffer.compare(entry.key, end) >= 0)
    )
      continue;
    const tooLarge = keySizeError(entry.key, null);
    if (tooLarge !== null) throw new IoError("invalid", tooLarge);
    if (!fitsInChunk(chunk.length, bytes, key.length + value.length)) {
      yield chunk.sort(inEngineOrder);
      chunk = [];
      bytes = 0;
    }
    chunk.push(entry);
    bytes += key.length + value.length;
  }
  if (chunk.length > 0) yield chunk.sort(inEngineOrder);
}

function inEngineOrder(a: RestoredEntry, b: RestoredEntry): number {
  return Buffer.compare(a.key, b.key) || Number(timestampOf(b) - timestampOf(a));
}
