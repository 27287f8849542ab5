// The record in PD's etcd keys that says what a backup destination can restore. PD cannot read the
// destination itself.

/** The rest of a record's key is a hash of the destination. */
export const summaryPrefix = "/sampan/backup-summaries/";
/** A backup deletes the oldest records beyond this many. */
export const summariesMax = 20;
/** A continuous backup that is silent for longer has stopped, because a running one reports every minute. */
export const backupSilentMsMax = 5 * 60_000;
/** Of the ranges and of the full backups, a record has only this many of the newest. */
const itemsMax = 50;
const destinationCharsMax = 2_048;
/** The limit of a `Date`. */
const timeMsMax = 8.64e15;

/** Times are in Unix milliseconds, and the oldest is first. */
export interface BackupSummary {
  /** The portal shows it, so it must not contain a secret. */
  readonly destination: string;
  readonly listedMs: number;
  readonly fullBackupsMs: readonly number[];
  /** Any time in these ranges can be restored. */
  readonly ranges: readonly (readonly [fromMs: number, toMs: number])[];
  /** True if the last range ends at the checkpoint of the newest log, and so grows with it. */
  readonly isGrowing: boolean;
}

export function encodeSummary(summary: BackupSummary): Uint8Array {
  return Buffer.from(JSON.stringify(bounded(summary)));
}

/** Returns null if the value is not a record. */
export function decodeSummary(value: Uint8Array): BackupSummary | null {
  try {
    const summary = bounded(JSON.parse(Buffer.from(value).toString()));
    const { destination, fullBackupsMs, listedMs, ranges } = summary;
    const times = [listedMs, ...fullBackupsMs, ...ranges.flat()];
    const isTime = (ms: number) => Number.isFinite(ms) && Math.abs(ms) <= timeMsMax;
    const isValid = typeof destination === "string" && Array.isArray(fullBackupsMs);
    return isValid && times.every(isTime) ? summary : null;
  } catch {
    return null;
  }
}

function bounded(summary: BackupSummary): BackupSummary {
  return {
    ...summary,
    destination: summary.destination.slice(0, destinationCharsMax),
    fullBackupsMs: summary.fullBackupsMs.slice(-itemsMax),
    ranges: summary.ranges.slice(-itemsMax),
  };
}
