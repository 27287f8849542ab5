// Recognizes the stored times of a wrong clock, for code that is given the present time.

import { earliestTimeMs, skewMsMax } from "./history.core.ts";

export { withoutUnconfirmed } from "./history.core.ts";

/** True if a right clock cannot have shown this time yet. */
export function isFuture(storedMs: number, nowMs: number): boolean {
  return storedMs > nowMs + skewMsMax;
}

/** True if the deadline has passed, or is further away than any right clock can have set it. */
export function isDueAt(deadlineMs: number, waitMsMax: number, nowMs: number): boolean {
  return deadlineMs <= nowMs || isFuture(deadlineMs - waitMsMax, nowMs);
}

/** Returns the earlier time, unless it is from a clock that was not set. */
export function earliestStart(aMs: number, bMs: number): number {
  const firstMs = Math.min(aMs, bMs);
  return firstMs < earliestTimeMs ? Math.max(aMs, bMs) : firstMs;
}
