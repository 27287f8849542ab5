// The times of an artifact at both ends of what a wrong clock allows (meta/ages/ages.ts).

import type { Ages } from "../../meta/ages/ages.ts";
import { sparedMs } from "../trash/restore/restored.store.ts";
import type { Candidate, Item } from "./evaluation.core.ts";

type TimeOf = (storedMs: number) => number;

function withTimes(candidate: Candidate, pushOf: TimeOf, pullOf: TimeOf): Candidate {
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

/** These times decide whether it displaces others. */
export function atEarliest(ages: Ages, candidate: Candidate): Candidate {
  const timeOf = (ms: number) => ages.earliestMs(ms);
  return withTimes(candidate, timeOf, timeOf);
}

/** Returns the reason why an item is too young to delete, whatever the rules say, or null. */
export function youthOf(
  ages: Ages,
  { tags, candidate: { sparedUntilMs, repushedMs } }: Item,
  graceMs: number,
): "RESTORED" | "RECENT" | null {
  if (sparedUntilMs && ages.ageOf(sparedUntilMs - sparedMs) < sparedMs) return "RESTORED";
  return tags.length === 0 && ages.ageOf(ages.latestUseMs(repushedMs)) < graceMs ? "RECENT" : null;
}
