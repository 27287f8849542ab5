// Finds the repositories that a policy flattens to one name, for a dry run.

import type { RepositoryName } from "@sampan/oci/model";
import { destinationOf, flattens } from "./filters.core.ts";
import type { PolicyFields } from "./policy.core.ts";

const sourcesShownMax = 3;

/** `selected` are the repositories that pass the policy's name filters. */
export function findCollisions(
  policy: PolicyFields,
  selected: readonly RepositoryName[],
): string[] {
  if (!flattens(policy)) return [];
  const groups = new Map<RepositoryName, RepositoryName[]>();
  for (const source of selected) {
    const destination = destinationOf(policy, source);
    if (!destination.ok) continue;
    groups.getOrInsert(destination.value, []).push(source);
  }
  return [...groups].flatMap(([destination, sources]) => {
    if (sources.length === 1) return [];
    const shown = sources.toSorted().slice(0, sourcesShownMax).join(" and ");
    const more =
      sources.length > sourcesShownMax ? ` and ${sources.length - sourcesShownMax} more` : "";
    const message =
      `${shown}${more} are flattened to the same name, ${destination}, ` +
      "so only one of them is copied";
    return [message];
  });
}
