// The record of the store's epoch, which base/meta/epoch.ts reads and writes.

export interface Epoch {
  /** Random, except in `firstEpoch`. */
  readonly id: string;
  /** Null unless commits were certainly lost, and no administrator or comparison has settled that. */
  readonly loss: Loss | null;
  /** The epochs that this one follows, newest first. */
  readonly earlier?: readonly string[];
  /** See `StoreHistory`. */
  readonly timeline?: string | undefined;
  /** Unreferenced bytes from before this time are kept, because a lost commit may have named them. */
  readonly keepsBeforeMs?: number | undefined;
  /** When an administrator last gave up the unreferenced bytes. */
  readonly settledMs?: number;
  /** True if `settledMs` ended a loss, and not only a precaution. */
  readonly hasAcceptedLoss?: boolean;
  /** When an administrator last ran `resume-pulls`. */
  readonly pullsResumedMs?: number;
  /** Makes the next registry begin a new epoch. */
  readonly isOver?: boolean;
}

export interface Loss {
  readonly noticedMs?: number;
  readonly evidence: string;
  /** The timestamp of the last lost change, in decimal. Absent if it is unknown. */
  readonly lastTs?: string | undefined;
}
