// Reads the rows of one pair of backup files: each key's newest version at the backup's timestamp, as
// TiKV stores it. An incremental backup has only the keys that changed, and includes deletions.

import { type Clock, IoError } from "@sampan/env";
import {
  dataRange,
  decodeVersionKey,
  decodeWrite,
  encodeWrite,
  type Key,
  newWrite,
  type Timestamp,
  timestampBytes,
  versionKey,
} from "../../core/index.ts";
import type { EngineIterator, EngineReader, EngineSnapshot, Family } from "../../engine/engine.ts";
import type { SstBuilder, SstFiles } from "../../engine/sst-files.ts";
import { crc64 } from "../raw/crc64.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { malformed } from "../transactional/stored-rows.ts";

export interface RowSource {
  readonly engine: EngineReader;
  readonly clock: Clock;
  readonly sstFiles: SstFiles;
  readonly snapshot: EngineSnapshot;
}

export interface RowSelection extends KeyRange {
  readonly startVersion: Timestamp;
  readonly endVersion: Timestamp;
  /** True if rows may have been restored after `startVersion`, which their timestamps do not show. */
  readonly includesRestored: boolean;
  /** The files end with the row at which they hold this many bytes. */
  readonly bytesMax: number;
}

/** As in TiKV, a pair is counted for the file that holds its value. */
export interface FileRows {
  readonly cf: Family;
  readonly builder: SstBuilder;
  crc64xor: bigint;
  totalKvs: number;
  totalBytes: number;
}

export interface BackupRows {
  /** The files that have rows. */
  readonly files: readonly FileRows[];
  /** The key at which the next files start, or null if the range is finished. */
  readonly next: Key | null;
}

/** The scan lets other requests run after this many bytes, which is a few milliseconds of work. */
export const bytesPerTick: number = 128 * 1024;
/** After this many values that the backup does not need, a seek is cheaper than reading on. */
const valuesPassedMax = 8;
const noValue = Buffer.alloc(0);

export async function readBackupRows(
  source: RowSource,
  selection: RowSelection,
): Promise<BackupRows> {
  const { clock, engine, snapshot, sstFiles } = source;
  const { bytesMax, end, endVersion, includesRestored, start, startVersion } = selection;
  const values = emptyFile(sstFiles, "default");
  const writes = emptyFile(sstFiles, "write");
  const result = (next: Key | null): BackupRows => {
    if (values.totalKvs > 0) return { files: [values, writes], next };
    return { files: writes.totalKvs > 0 ? [writes] : [], next };
  };
  let decided: Buffer = noValue;
  let bytes = 0;
  let tickBytes = 0;
  const range = { ...dataRange(start, end), reverse: false, snapshot };
  const rows = engine.iterate("write", range);
  const longValues = engine.iterate("default", range);
  try {
    for (;;) {
      if (tickBytes >= bytesPerTick) {
        tickBytes = 0;
        await clock.sleep(0);
      }
      const step = rows.next();
      if (!(step instanceof Promise ? await step : step)) return result(null);
      const { key: name, value: record } = rows;
      tickBytes += name.length + record.length;
      const encodedKey = name.subarray(0, -timestampBytes);
      if (encodedKey.equals(decided)) continue;
      const version = decodeVersionKey(name);
      const write = decodeWrite(record);
      if (!version.ok || !write.ok) throw malformed(name);
      const { key, timestamp: commitTs } = version.value;
      const { gcFence, restoredAbove, shortValue, startTs, type } = write.value;
      if (commitTs > endVersion || (type !== "put" && type !== "delete")) continue;
      if (bytes >= bytesMax) return result(Buffer.from(key));
      decided = Buffer.from(encodedKey);
      // The commit that the fence names should be visible but was collected, so it was a delete.
      const isFenced = gcFence !== null && gcFence !== 0n && gcFence <= endVersion;
      const isNew = commitTs > startVersion || (includesRestored && restoredAbove !== undefined);
      if (isFenced || !isNew || (type === "delete" && startVersion === 0n)) continue;

      writes.builder.add(name, encodeWrite(newWrite(type, startTs, shortValue)));
      bytes += name.length + record.length;
      if (type === "delete" || shortValue !== null) {
        countPair(writes, key, shortValue ?? noValue);
        continue;
      }
      const valueKey = versionKey(key, startTs);
      const value = await findValue(longValues, valueKey);
      values.builder.add(valueKey, value);
      countPair(values, key, value);
      bytes += valueKey.length + value.length;
      tickBytes += value.length;
    }
  } finally {
    rows.close();
    longValues.close();
  }
}

export function emptyFile(sstFiles: SstFiles, cf: Family): FileRows {
  return { cf, builder: sstFiles.create(), crc64xor: 0n, totalKvs: 0, totalBytes: 0 };
}

export function countPair(file: FileRows, key: Key, value: Uint8Array): void {
  file.crc64xor ^= crc64([key, value]);
  file.totalKvs += 1;
  file.totalBytes += key.length + value.length;
}

/** The result is valid until the iterator moves. The keys of successive calls must ascend. */
async function findValue(values: EngineIterator, valueKey: Buffer): Promise<Buffer> {
  for (let passed = 0; ; passed += 1) {
    if (passed === valuesPassedMax) values.seek(valueKey);
    const order = (await values.next()) ? Buffer.compare(values.key, valueKey) : 1;
    if (order === 0) return values.value;
    if (order > 0) throw new IoError("corrupt", `the value ${valueKey.toString("hex")} is missing`);
  }
}
