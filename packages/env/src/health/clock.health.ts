// The check of the wall clock that every role runs.

import type { Clock } from "../env.ts";
import { earliestTimeMs, type Leap, leapHoldMs, totalLeapMs } from "../time/history.core.ts";
import { trustedTime } from "../time/trusted-time.ts";
import type { HealthCheck } from "./check.ts";
import { roughDuration } from "./text.ts";

/** A long weekend. */
const usualDowntimeMsMax = 4 * 86_400_000;
const synchronize = "synchronize it, for example with `timedatectl set-ntp true`";

export const clockLeap: HealthCheck<{ readonly clock: Clock; readonly canConfirm?: boolean }> = {
  name: "clock-leap",
  title: "The clock has jumped",
  severity: "warning",
  description:
    "The clock is not set, jumped by over a minute, or advanced by over 4 days between two runs.",
  remedy:
    "Correct the clock. If it is right, wait a day, or run `sampan clock confirm` for a registry.",
  isLocal: true,
  intervalMs: 0,
  run({ clock, canConfirm = false }) {
    const { seenMs, leaps } = trustedTime(clock).history();
    if (seenMs < earliestTimeMs) {
      const message = "The clock is not set, so nothing is deleted by age.";
      return [{ object: "clock", message, remedy: `Set the clock and ${synchronize}.` }];
    }
    const unusual = leaps.filter(isUnusual);
    const last = unusual.at(-1);
    if (last === undefined) return [];
    // A step of 8 hours may be measured a millisecond short, and must not read "7 hours".
    const by = roughDuration(1_000 * Math.round(Math.abs(totalLeapMs(unusual)) / 1_000));
    const message =
      last.byMs < 0
        ? `The clock went back by ${by}.`
        : `The clock jumped ahead by ${by}, or this server was ${last.isAtStart ? "off" : "suspended"} ` +
          "for that long. Deletions by age do not count that time yet.";
    const until = new Date(last.toMs + leapHoldMs).toISOString().slice(0, 16).replace("T", " ");
    const remedy =
      `If the clock is wrong, ${synchronize}. Otherwise this clears after a day of running, ` +
      `from ${until} UTC${canConfirm ? ", or at once with `sampan clock confirm`" : ""}.`;
    return [{ object: "clock", message, remedy, sinceMs: last.toMs }];
  },
};

function isUnusual({ isAtStart, byMs }: Leap): boolean {
  return !isAtStart || byMs < 0 || byMs > usualDowntimeMsMax;
}
