// The times of an artifact at both ends of what a wrong clock allows (base/meta/ages/ages.ts).

import type { Ages } from "../../base/index.ts";
import { type Candidate, sparedMs, withTimes } from "../../content/index.ts";
import type { Item } from "./evaluation.core.ts";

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
