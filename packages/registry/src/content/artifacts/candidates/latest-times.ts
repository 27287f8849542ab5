// The latest times of an artifact that a wrong clock allows (base/meta/ages/ages.ts).

import type { Ages } from "../../../base/index.ts";
import type { Candidate } from "./candidate.core.ts";

type TimeOf = (storedMs: number) => number;

export function withTimes(candidate: Candidate, pushOf: TimeOf, pullOf: TimeOf): Candidate {
  const { createdMs, repushedMs, pulledMs, earlierPullsMs = [], tags } = candidate;
  return {
    ...candidate,
    stored: candidate,
    createdMs: pushOf(createdMs),
    repushedMs: repushedMs === createdMs ? pushOf(createdMs) : pullOf(repushedMs),
    pulledMs: earlierPullsMs.reduce((last, ms) => Math.max(last, pullOf(ms)), pullOf(pulledMs)),
    tags: tags.map(({ tag, pushedMs }) => ({ tag, pushedMs: pushOf(pushedMs) })),
  };
}

/** These times decide whether the artifact stays. */
export function atLatest(ages: Ages, candidate: Candidate): Candidate {
  const latest = withTimes(
    candidate,
    (ms) => ages.latestMs(ms),
    (ms) => ages.latestUseMs(ms),
  );
  const createdFromMs = ages.earliestMs(candidate.createdMs);
  const childMs = ages.latestUseMs(candidate.childPulledMs ?? 0);
  const pulledMs = Math.max(latest.pulledMs, childMs >= createdFromMs ? childMs : 0);
  return { ...latest, createdFromMs, pulledMs };
}
