// What a continuous backup reads besides full backups: the changes of the records, by timestamp.

import type { BackupSource, Origin } from "../source.ts";

export interface LogChange {
  readonly key: Uint8Array;
  readonly timestamp: bigint;
  /** Null for a deletion. */
  readonly value: Uint8Array | null;
}

/** It removes the versions up to the timestamp, of the keys from `start` to before `end`. */
export interface RangeDeletion {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly timestamp: bigint;
}

/** Even reads of earlier timestamps stopped seeing the keys, at some time from `timestamp` to `doneAt`. */
export interface Deleted extends RangeDeletion {
  readonly type: "deletion";
  readonly doneAt: bigint;
}

/** These times cannot be restored, because a range deletion removed changes before they were read. */
export interface Gap {
  readonly type: "gap";
  readonly from: bigint;
  readonly to: bigint;
}

/** Changes come in no particular order, and one may come more than once. */
export type LogEvent =
  | { readonly type: "changes"; readonly changes: readonly LogChange[] }
  /** Earlier events had every change up to this timestamp. The source may be waiting for its report. */
  | { readonly type: "resolved"; readonly timestamp: bigint; readonly isAwaited?: boolean }
  | Deleted
  | Gap
  | Broken;

/** The source has changed in a way that the log cannot record, so the log must end. */
export interface Broken {
  readonly type: "broken";
  readonly cause: string;
}

/** The source may have lost changes above the checkpoint that it has already yielded. */
export interface Restarted {
  readonly type: "restarted";
}

export interface Unbroken {
  readonly type: "unbroken";
  /** What a restore needs besides the records. Only the newest description is kept. */
  readonly description: Uint8Array;
  /** If the source's timestamps are ahead of its clock, this is the timestamp of the clock's time. */
  readonly overtakenClock: bigint | null;
}

export interface LogPosition {
  readonly id: bigint;
  /** A process that takes the log over has a greater one. */
  readonly run: bigint;
  readonly checkpoint: bigint;
}

/** Its full backups must have their records in the order of the keys. Methods throw `IoError`. */
export interface LogSource extends BackupSource {
  readonly owner: Pick<Origin, "kind" | "installation">;
  /** Returns a timestamp that is greater than all earlier ones. */
  now(): Promise<bigint>;
  timeMsOf(timestamp: bigint): number;
  /** Records a new log, and forgets the one that it replaces. */
  begin(log: LogPosition, replaced: bigint | null): Promise<void>;
  /** Yields the changes above the checkpoint until the signal is aborted. */
  follow(checkpoint: bigint, signal: AbortSignal): AsyncIterable<LogEvent>;
  /**
   * Checks that the source has not lost what the log has, before its checkpoint moves to `next`.
   * It reports each restart once.
   */
  confirm(log: LogPosition, next: bigint): Promise<Broken | Restarted | Unbroken>;
  /** Makes the source retain the changes above the checkpoint. Calls must not overlap. */
  report(log: LogPosition, problem: string | null): Promise<void>;
}
