// When to store the history of the clock.

import { type ClockHistory, skewMsMax, totalLeapMs } from "./history.core.ts";

/** The times that a crash leaves unrecorded stay within the margin of a correction. */
const saveEveryMs = skewMsMax / 2;

export interface SavedHistory {
  readonly history: ClockHistory;
  readonly monotonicMs: number;
}

export function isSaveDue(saved: SavedHistory | null, now: SavedHistory): boolean {
  return (
    saved === null ||
    now.monotonicMs - saved.monotonicMs >= saveEveryMs ||
    Math.abs(now.history.seenMs - saved.history.seenMs) >= saveEveryMs ||
    totalLeapMs(now.history.leaps) !== totalLeapMs(saved.history.leaps)
  );
}
