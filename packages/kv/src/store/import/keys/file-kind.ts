// Finds out what a file of `br restore raw` or `br restore txn` holds. BR sends the same request for
// both, and TiKV ingests the file unread. This store must record the right kind of keys, and write a
// transaction's record together with its value.

import { decodeVersionKey, formOfRow, physicalMs } from "../../../core/index.ts";
import type { SstReader } from "../../../engine/sst-files.ts";

/** A raw key can have the form of a version by chance, but rarely with a time in these years. */
const timeMsMin = Date.UTC(2015, 0);
const timeMsMax = Date.UTC(2200, 0);
/** Every release of TiKV keeps shorter values in their write records. */
const longValueBytesMin = 65;
const sampledRowsMax = 256;

/** Returns whether a file of the family `write` has write records. */
export function hasWriteRecords(file: SstReader): Promise<boolean> {
  return startsWithOnly(file, (key, value) => formOfRow("write", key, value) === "transactional");
}

/** Returns whether a file of the family `default` looks like the long values of transactions. */
export function hasLongValues(file: SstReader): Promise<boolean> {
  return startsWithOnly(file, (key, value) => {
    const version = decodeVersionKey(key);
    if (!version.ok || value.length < longValueBytesMin) return false;
    const timeMs = physicalMs(version.value.timestamp);
    return timeMs >= timeMsMin && timeMs < timeMsMax;
  });
}

async function startsWithOnly(
  file: SstReader,
  matches: (key: Buffer, value: Buffer) => boolean,
): Promise<boolean> {
  const rows = file.iterate(Buffer.alloc(0));
  for (let seen = 0; seen < sampledRowsMax && (await rows.next()); seen += 1) {
    if (!matches(rows.key, rows.value)) return false;
  }
  return true;
}
