// Decides when an ecosystem of the advisory feed is updated.

import type { FeedProgress } from "@sampan/scanner/feed";

export interface UpdateState {
  /** An update that an administrator requested and that has not started. */
  readonly requested: "changes" | "full" | null;
  readonly running: RunningUpdate | null;
  /** When the last successful update ended. */
  readonly updatedMs: number | null;
  /** The last update, if it failed. */
  readonly failure: UpdateFailure | null;
  /** The records that the last full load and later updates could not use. */
  readonly skipped: number;
  /** The first of them, each as `ID: reason`. */
  readonly skippedExamples?: readonly string[];
}

export interface RunningUpdate {
  readonly token: string;
  /** When the lease was last renewed. */
  readonly renewedMs: number;
  readonly isFull: boolean;
  readonly progress: FeedProgress | null;
}

export interface UpdateFailure {
  /** The lease token of the update. */
  readonly token: string;
  readonly message: string;
  /** The feed works, but does not have the ecosystem. */
  readonly isMissing: boolean;
  readonly startMs: number;
  readonly endMs: number;
}

export const newUpdateState: UpdateState = {
  requested: null,
  running: null,
  updatedMs: null,
  failure: null,
  skipped: 0,
};

/** A lease that is not renewed for this long may be taken over. */
export const leaseMs = 20_000;
/** A failed update is retried after this long, or after the update interval if that is shorter. */
const retryMs = 10 * 60_000;
/** How long scans reuse a failure instead of contacting the feed again. */
const failureCacheMs = 60_000;
/** A failure that came faster than this is cheap to repeat, so it is not reused. */
const slowFailureMs = 10_000;

/** A time far in the future means that a clock was set back, so it counts as old too. */
function isWithin(ms: number, thenMs: number, nowMs: number): boolean {
  return Math.abs(nowMs - thenMs) < ms;
}

export function isRunning({ running }: UpdateState, nowMs: number): boolean {
  return running !== null && isWithin(leaseMs, running.renewedMs, nowMs);
}

/** Returns true if the background loop should start an update now. */
export function isDue(state: UpdateState, nowMs: number, intervalMs: number): boolean {
  const { requested, running, updatedMs, failure } = state;
  if (isRunning(state, nowMs)) return false;
  if (requested !== null || running !== null) return true;
  if (failure !== null) return !isWithin(Math.min(retryMs, intervalMs), failure.endMs, nowMs);
  return updatedMs === null || !isWithin(intervalMs, updatedMs, nowMs);
}

/**
 * Returns the failure that a scan gets without a new attempt. One that came after `sinceMs`, when
 * the scan began to wait, is the result of its own attempt.
 */
export function reusableFailure(
  { failure }: UpdateState,
  sinceMs: number,
  nowMs: number,
): UpdateFailure | null {
  if (failure === null || (failure.endMs >= sinceMs && failure.endMs <= nowMs + leaseMs))
    return failure;
  const isRecent = isWithin(failureCacheMs, failure.endMs, nowMs);
  return isRecent && (failure.isMissing || wasSlow(failure)) ? failure : null;
}

export function wasSlow({ startMs, endMs }: UpdateFailure): boolean {
  return endMs - startMs >= slowFailureMs;
}

export function requestUpdate(state: UpdateState, isFull: boolean): UpdateState {
  return { ...state, requested: isFull || state.requested === "full" ? "full" : "changes" };
}

/** Takes the lease. An interrupted full reload is repeated as a full reload. */
export function startUpdate(state: UpdateState, token: string, nowMs: number): UpdateState {
  const isFull = state.requested === "full" || state.running?.isFull === true;
  return {
    ...state,
    requested: null,
    running: { token, renewedMs: nowMs, isFull, progress: null },
  };
}
