// Reports pulls, pushes and logins that keep ending in server errors, whatever the cause is.

import type { Clock } from "@sampan/env";
import {
  type HealthCheck,
  type Problem,
  redact,
  roughDuration,
  type Severity,
} from "@sampan/env/health";
import {
  activityOfStep,
  addTally,
  emptyTally,
  type RequestOutcomes,
  type Slot,
} from "../../base/index.ts";

export interface RequestsDeps {
  readonly clock: Clock;
  readonly outcomes: RequestOutcomes;
}

/** One pull makes many requests, so a small share of them fails many pulls. */
const shares = [
  ["error", 0.2],
  ["warning", 0.05],
] as const;
const failuresMin = 5;
/** A failover or one burst of load is shorter than this, or fills fewer slots. */
const sustainedMs = 15_000;
const failingSlotsMin = 3;
const historyMs = 3_600_000;
/** Without requests, nothing shows a recovery, so the finding ends this long after the last failure. */
const shownMs = 15 * 60_000;
/** A recovery is a run of successes in which this many failures were to be expected. */
const missedFailuresMin = 5;

export const requestsFailing: HealthCheck<RequestsDeps> = {
  name: "requests-failing",
  page: "/admin",
  title: "Requests fail with server errors",
  severity: "error",
  description:
    "For 15 s or more, 5% of the requests in one step of pulls, pushes or logins have had server " +
    "errors. An error at 20%.",
  remedy: "Fix the cause in the message. The registry's log has the failed requests.",
  isLocal: true,
  intervalMs: 10_000,
  run: findFailingRequests,
};

/** Returns at most one problem for each of pulls, pushes and logins. It reads only memory. */
export function findFailingRequests({
  clock,
  outcomes,
}: RequestsDeps): (Problem & { readonly severity: Severity })[] {
  const nowMs = clock.monotonic();
  const problems: ReturnType<typeof findFailingRequests> = [];
  for (const [severity, share] of shares) {
    for (const [step, slots] of outcomes.slots) {
      const object = activityOfStep[step];
      if (problems.some((problem) => problem.object === object)) continue;
      const period = findFailingPeriod(slots, share, nowMs);
      if (period[0] === undefined) continue;
      const { successes, failures, causes } = period.reduce(addTally, emptyTally());
      const { example, count } = [...causes.values()].reduce((a, b) => (b.count > a.count ? b : a));
      const ageMs = nowMs - period[0].startMs;
      const message =
        `${failures} of ${failures + successes} ${step} in the last ${roughDuration(ageMs)} had a ` +
        `server error. The commonest cause (${count} of them): ${redact(example)}.`;
      const sinceMs = Math.round(clock.now() - ageMs);
      problems.push({ object, severity, message, remedy: requestsFailing.remedy, sinceMs });
    }
  }
  return problems;
}

const total = (slots: readonly Slot[], field: "successes" | "failures"): number =>
  slots.reduce((sum, slot) => sum + slot[field], 0);

/** Returns the longest period up to now in which that share of the requests kept failing, or no slots. */
function findFailingPeriod(slots: readonly Slot[], share: number, nowMs: number): readonly Slot[] {
  const isFailing = (some: readonly Slot[]): boolean =>
    total(some, "failures") >= share * (total(some, "failures") + total(some, "successes"));
  const failing = slots.filter((slot) => nowMs - slot.startMs < historyMs && isFailing([slot]));
  const last = failing.at(-1);
  if (last === undefined || nowMs - last.startMs >= shownMs) return [];
  const laterSuccesses = total(slots.slice(slots.indexOf(last) + 1), "successes");
  for (const first of failing.slice(0, 1 - failingSlotsMin)) {
    const period = slots.slice(slots.indexOf(first));
    const failures = total(period, "failures");
    if (last.startMs - first.startMs < sustainedMs || failures < failuresMin) break;
    if (!isFailing(period)) continue;
    const successesPerFailure = (total(period, "successes") - laterSuccesses) / failures;
    const hasRecovered =
      nowMs - last.startMs >= sustainedMs &&
      laterSuccesses > missedFailuresMin * successesPerFailure;
    return hasRecovered ? [] : period;
  }
  return [];
}
