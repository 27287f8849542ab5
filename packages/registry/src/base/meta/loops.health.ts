// Checks that the background loops of this process succeed.

import type { Clock } from "@sampan/env";
import { type CheckInfo, type HealthCheck, type Problem, roughDuration } from "@sampan/env/health";
import { readEpoch } from "./epoch.ts";
import { type CheckDeps, stuckMs, withoutSecrets } from "./health.ts";
import type { LoopFinding } from "./loop.ts";
import type { LoopRunner, LoopState } from "./loop-runner.ts";
import { withSnapshot } from "./snapshot.ts";

const roundMsMin = 3_600_000;

export const loopFailing: CheckInfo = {
  name: "loop-failing",
  title: "Background work is failing",
  severity: "warning",
  description:
    "A background loop has kept failing for 5 minutes, or one of its rounds has run for an hour " +
    "and for ten times its interval.",
  remedy: "Fix the cause in the message or the registry's log, or restart the registry.",
};

/** Returns `loop-failing`, and a check for each finding that a loop raises instead of it. */
export function createLoopChecks(
  { env: { clock }, store, runner }: CheckDeps & { readonly runner: LoopRunner },
  findings: readonly LoopFinding[],
): HealthCheck[] {
  let outageMs = Number.NEGATIVE_INFINITY;

  async function run(check: CheckInfo): Promise<Problem[]> {
    const problems = [...runner.running]
      .filter(({ spec }) => (spec.finding ?? loopFailing) === check)
      .flatMap((state) => problemOf(clock, state, outageMs) ?? []);
    if (problems.length === 0) return [];
    // An outage of the store fails every loop. It fails this check too, which another one explains.
    await withSnapshot(store, readEpoch).catch((error: unknown) => {
      outageMs = clock.monotonic();
      throw error;
    });
    return clock.monotonic() - outageMs < stuckMs ? [] : problems;
  }

  return [loopFailing, ...findings].map((each) => ({
    ...each,
    isLocal: true,
    run: () => run(each),
  }));
}

function problemOf(clock: Clock, state: LoopState, outageMs: number): Problem | null {
  const { spec, failing, roundMs, succeededMs, error } = state;
  const nowMs = clock.monotonic();
  const usualMs = spec.finding === undefined ? Math.max(roundMsMin, 10 * spec.everyMs) : stuckMs;
  const isHung = roundMs !== null && nowMs - roundMs >= (spec.roundMsMax ?? usualMs);
  // A long round has got past the cause, and a slow loop may not have retried since an outage.
  const isCurrent =
    (roundMs === null || nowMs - roundMs < stuckMs) && (failing?.lastMs ?? 0) > outageMs + stuckMs;
  const isFailing = isCurrent && failing !== null && failing.lastMs - failing.firstMs >= stuckMs;
  if (!isHung && !isFailing) return null;
  const sinceMs = Math.round(clock.now() - nowMs + (failing?.firstMs ?? roundMs ?? nowMs));
  if (spec.finding !== undefined) return { ...spec.finding.problem, sinceMs };
  const cause = error === null ? "" : `: ${withoutSecrets(error)}`;
  const what = isHung ? `has been in one round for ${roughDuration(nowMs - roundMs)}` : "fails";
  const last =
    succeededMs === null
      ? "It has not succeeded since it started."
      : `It last succeeded ${roughDuration(nowMs - succeededMs)} ago.`;
  const message = `The background loop ${what}${cause}. ${last}`;
  return { object: spec.name, message, remedy: loopFailing.remedy, sinceMs };
}
