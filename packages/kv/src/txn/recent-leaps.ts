// Watches the clock of another host for leaps, which make versions look older than they are.

import { type Clock, type TrustedTime, totalLeapMs, trustedTime } from "@sampan/env";

/** Returns a function that takes a reading, and returns how far it has leapt ahead within `periodMs`. */
export function watchLeaps(clock: Clock, periodMs: number): (readingMs: number) => number {
  let lastMs = 0;
  let time: TrustedTime | null = null;
  return (readingMs) => {
    lastMs = readingMs;
    time ??= trustedTime({ now: () => lastMs, monotonic: () => clock.monotonic() });
    const { leaps } = time.history();
    // The return from a leap back is a leap too: it ages what was written in between.
    if (leaps.some(({ byMs }) => byMs < 0)) time.confirm();
    const recent = leaps.filter(({ byMs, heldMs }) => byMs > 0 && heldMs < periodMs);
    return totalLeapMs(recent);
  };
}
