// The record that a continuous backup keeps in PD's etcd keys, for the health checks.

import type { Timestamp } from "./timestamp.ts";

/** The rest of a record's key is the ID of the backup's service safe point. */
export const progressPrefix = "/sampan/continuous-backup/";
/** See backup/log-marks.ts. */
export const logMarksFolder = "/sampan/backup-logs";
/** See store/feed/deletion-records.ts. */
export const deletionsPrefix = "/sampan/range-deletions/";

export interface ProgressRecord {
  readonly destination: string;
  /** The destination has every commit up to this timestamp. */
  readonly checkpoint: Timestamp;
  /** How long each checkpoint holds the safe point. */
  readonly holdMs: number;
  /** Why the backup does not advance, or null. */
  readonly error: string | null;
  /** PD's time at the last report, in Unix milliseconds. */
  readonly reportedMs: number;
}

export function encodeProgress(record: ProgressRecord): Uint8Array {
  return Buffer.from(JSON.stringify({ ...record, checkpoint: `${record.checkpoint}` }));
}

/** Returns null if the value is not a record. */
export function decodeProgress(value: Uint8Array): ProgressRecord | null {
  try {
    const { checkpoint, destination, error, holdMs, reportedMs } = JSON.parse(
      Buffer.from(value).toString(),
    );
    const isValid =
      /^\d{1,20}$/.test(checkpoint) &&
      [destination, error ?? ""].every((text) => typeof text === "string") &&
      [holdMs, reportedMs].every(Number.isFinite);
    if (!isValid) return null;
    return {
      destination,
      checkpoint: BigInt(checkpoint),
      holdMs,
      error: error ?? null,
      reportedMs,
    };
  } catch {
    return null;
  }
}
