// How far a backup or a verification has got.

export interface Progress {
  /** `waiting` is for the lock of another process, which may have been killed. */
  readonly phase: "waiting" | "records" | "blobs" | "pruning";
  /** The records so far. */
  readonly records: number;
  /** The totals, which are final from the `blobs` phase on. */
  readonly blobs: number;
  readonly blobBytes: number;
  /** Copied, skipped or verified. */
  readonly doneBlobs: number;
  readonly doneBytes: number;
  readonly copiedBlobs: number;
  readonly copiedBytes: number;
}

/** It is called for every piece of a blob, so it must be cheap. */
export type OnProgress = (progress: Progress) => void;

type Counts = { -readonly [Name in Exclude<keyof Progress, "phase">]: number };

export interface Meter {
  readonly counts: Counts;
  report(phase: Progress["phase"]): void;
}

export function createMeter(onProgress: OnProgress | undefined): Meter {
  const counts: Counts = {
    records: 0,
    blobs: 0,
    blobBytes: 0,
    doneBlobs: 0,
    doneBytes: 0,
    copiedBlobs: 0,
    copiedBytes: 0,
  };
  return { counts, report: (phase) => onProgress?.({ phase, ...counts }) };
}
