// Reads the rows of a pair of backup files, with their keys rewritten for the table that is restored.

import { IoError } from "@sampan/env";
import {
  dataKey,
  decodeVersionKey,
  decodeWrite,
  type Key,
  type Timestamp,
  versionKey,
} from "../../core/index.ts";
import type { EngineIterator } from "../../engine/engine.ts";
import type { SstReader } from "../../engine/sst-files.ts";
import type { RewriteRule } from "../../proto/import-sstpb.ts";
import { keySizeError } from "../key-size.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { fitsInChunk } from "./stage-rows.ts";

export interface RestoredRow {
  readonly key: Key;
  readonly startTs: Timestamp;
  readonly commitTs: Timestamp;
  /** Null for a deletion, which an incremental backup has. */
  readonly value: Uint8Array | null;
}

export interface FilePair {
  readonly writes: SstReader;
  /** Null if the backup has no long values in this range. */
  readonly values: SstReader | null;
}

const noKey = Buffer.alloc(0);
export const noRule: RewriteRule = { oldKeyPrefix: noKey, newKeyPrefix: noKey, newTimestamp: 0n };

/** Returns where the files have the new key `start`, or null if all their new keys are below it. */
export function lowerInFiles(
  { oldKeyPrefix, newKeyPrefix }: RewriteRule,
  start: Key,
): Buffer | null {
  if (hasPrefix(start, newKeyPrefix)) {
    return dataKey(Buffer.concat([oldKeyPrefix, start.subarray(newKeyPrefix.length)]));
  }
  return Buffer.compare(start, newKeyPrefix) > 0 ? null : dataKey(oldKeyPrefix);
}

/** Yields the rows whose new keys are in the range, in chunks of one Raft entry each. */
export async function* readRestoredRows(
  files: FilePair,
  rule: RewriteRule,
  { start, end }: KeyRange,
): AsyncIterable<readonly RestoredRow[]> {
  const lower = lowerInFiles(rule, start);
  if (lower === null) return;
  const writes = files.writes.iterate(lower);
  const values = files.values?.iterate(lower) ?? null;
  try {
    yield* readChunks(writes, values, rule, end);
  } finally {
    writes.close();
    values?.close();
  }
}

async function* readChunks(
  writes: EngineIterator,
  values: EngineIterator | null,
  { oldKeyPrefix, newKeyPrefix }: RewriteRule,
  end: Key | null,
): AsyncIterable<readonly RestoredRow[]> {
  let chunk: RestoredRow[] = [];
  let bytes = 0;
  let previous: Key | null = null;
  while (await writes.next()) {
    const version = decodeVersionKey(writes.key);
    const write = decodeWrite(writes.value);
    if (!version.ok || !write.ok) throw new IoError("corrupt", "it has a malformed record");
    const oldKey = version.value.key;
    if (!hasPrefix(oldKey, oldKeyPrefix)) break;
    const key = Buffer.concat([newKeyPrefix, oldKey.subarray(oldKeyPrefix.length)]);
    if (end !== null && Buffer.compare(key, end) >= 0) break;
    const { shortValue, startTs, type } = write.value;
    // A key's newest version comes first.
    if ((type !== "put" && type !== "delete") || (previous !== null && key.equals(previous)))
      continue;
    previous = key;
    let value: Uint8Array | null = null;
    if (type === "put") {
      value = Buffer.from(shortValue ?? (await findValue(values, versionKey(oldKey, startTs))));
    }
    const tooLarge = keySizeError(key, null);
    if (tooLarge !== null) throw new IoError("invalid", tooLarge);
    const rowBytes = key.length + (value?.length ?? 0);
    if (!fitsInChunk(chunk.length, bytes, rowBytes)) {
      yield chunk;
      chunk = [];
      bytes = 0;
    }
    chunk.push({ key, startTs, commitTs: version.value.timestamp, value });
    bytes += rowBytes;
  }
  if (chunk.length > 0) yield chunk;
}

/** Both files are in the same order, so the iterator only moves forward. */
async function findValue(values: EngineIterator | null, valueKey: Buffer): Promise<Buffer> {
  while (values !== null && (await values.next())) {
    const order = Buffer.compare(values.key, valueKey);
    if (order === 0) return values.value;
    if (order > 0) break;
  }
  throw new IoError("corrupt", "it refers to a value that its file of values lacks");
}

function hasPrefix(key: Key, prefix: Key): boolean {
  return Buffer.compare(key.subarray(0, prefix.length), prefix) === 0;
}
