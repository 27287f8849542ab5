// The ages of a node's saved records. A record stops being used by the plain clock, because that
// protects access, but it is deleted only once it is surely too old.

import { type Clock, earliestTimeMs, trustedTime } from "@sampan/env";

/** A time in the future counts from when the clock went back, or from when it started unset. */
export function elapsedSince(clock: Clock, storedMs: number): number {
  const nowMs = clock.now();
  if (storedMs <= nowMs) return nowMs - storedMs;
  const time = trustedTime(clock);
  const wentBackMs = time.believe(storedMs) ?? time.history().corrections.at(-1)?.atMs;
  return wentBackMs === undefined ? clock.monotonic() : Math.max(nowMs - wentBackMs, 0);
}

/** With a `maxAgeMs` of null, nothing is kept. */
export function mayDelete(clock: Clock, storedMs: number, maxAgeMs: number | null): boolean {
  if (maxAgeMs === null) return true;
  const time = trustedTime(clock);
  return time.earliestNow() - (time.believe(storedMs) ?? storedMs) >= maxAgeMs;
}

/** Returns true if a loaded time is in the future, and no known step of the clock explains that. */
export function needsRestamp(clock: Clock, storedMs: number): boolean {
  const nowMs = clock.now();
  return (
    storedMs > nowMs && nowMs >= earliestTimeMs && trustedTime(clock).believe(storedMs) === null
  );
}
