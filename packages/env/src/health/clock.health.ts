// The check of the wall clock that every role runs.

import type { Clock } from "../env.ts";
import {
  type Correction,
  earliestTimeMs,
  type Leap,
  leapHoldMs,
  totalLeapMs,
  usualDowntimeMsMax,
} from "../time/history.core.ts";
import { trustedTime } from "../time/trusted-time.ts";
import type { HealthCheck, Problem } from "./check.ts";
import { roughDuration } from "./text.ts";

const synchronize = "synchronize it, for example with `timedatectl set-ntp true`";
const confirmOrKeep =
  "If that time has really passed, run `sampan clock confirm`. If the clock was late before, " +
  "the command makes earlier data older than it is, so mute this finding instead.";

export const clockLeap: HealthCheck<{ readonly clock: Clock; readonly canConfirm?: boolean }> = {
  name: "clock-leap",
  title: "The clock has jumped",
  severity: "warning",
  description:
    "The clock is not set, jumped by over a minute, or advanced by over 4 days between two runs.",
  remedy:
    "Correct the clock. If it is right, run `sampan clock confirm` for a registry, or else wait a day.",
  isLocal: true,
  intervalMs: 0,
  run({ clock, canConfirm = false }) {
    const { seenMs, leaps, corrections } = trustedTime(clock).history();
    if (seenMs < earliestTimeMs) {
      const message = "The clock is not set, so nothing is deleted by age.";
      return [{ object: "clock", message, remedy: `Set the clock and ${synchronize}.` }];
    }
    const unusual = leaps.filter(isUnusual);
    const last = unusual.at(-1);
    if (last === undefined) {
      // A leap that was reversed is dated in the future.
      const large = corrections.findLast((each) => each.isUnconfirmed && each.atMs <= seenMs);
      return large === undefined ? [] : [unconfirmedProblem(large)];
    }
    // A step of 8 hours may be measured a millisecond short, and must not read "7 hours".
    const by = roughDuration(1_000 * Math.round(Math.abs(totalLeapMs(unusual)) / 1_000));
    const message =
      last.byMs < 0
        ? `The clock went back by ${by}.`
        : `The clock jumped ahead by ${by}, or this server was ${last.isAtStart ? "off" : "suspended"} ` +
          "for that long. Deletions by age do not count that time yet.";
    const until = new Date(last.toMs + leapHoldMs).toISOString().slice(0, 16).replace("T", " ");
    if (canConfirm && last.byMs > usualDowntimeMsMax && last.toMs - last.byMs > earliestTimeMs) {
      const remedy = `If the clock is wrong, ${synchronize}. ${confirmOrKeep}`;
      return [{ object: "clock", message, remedy, sinceMs: last.toMs }];
    }
    const remedy =
      `If the clock is wrong, ${synchronize}. Otherwise this clears after a day of running, ` +
      `from ${until} UTC${canConfirm ? ", or at once with `sampan clock confirm`" : ""}.`;
    return [{ object: "clock", message, remedy, sinceMs: last.toMs }];
  },
};

function unconfirmedProblem({ endMs, atMs }: Correction): Problem {
  const message =
    `The clock jumped ahead by ${roughDuration(1_000 * Math.round((atMs - endMs) / 1_000))}, ` +
    "or this server was off for that long. " +
    "Deletions by age do not count that time.";
  return { object: "clock", message, remedy: confirmOrKeep, sinceMs: atMs };
}

function isUnusual({ isAtStart, byMs }: Leap): boolean {
  return !isAtStart || byMs < 0 || byMs > usualDowntimeMsMax;
}
