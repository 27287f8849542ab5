// Finds the repositories that a policy flattens to one name, where their tags would be mixed.

import type { RepositoryName } from "@sampan/oci/model";
import { destinationOf } from "./filters.core.ts";
import type { PolicyFields } from "./policy.core.ts";

export interface Collision {
  readonly sources: readonly RepositoryName[];
  readonly message: string;
}

const sourcesShownMax = 3;

export function flattens({ destNamespace, destNamespaceReplaceCount }: PolicyFields): boolean {
  return destNamespace !== "" && destNamespaceReplaceCount !== 0;
}

/** `selected` are the repositories that pass the policy's name filters. */
export function findCollisions(
  policy: PolicyFields,
  selected: readonly RepositoryName[],
): Collision[] {
  if (!flattens(policy)) return [];
  const groups = new Map<RepositoryName, RepositoryName[]>();
  for (const source of selected) {
    const destination = destinationOf(policy, source);
    if (!destination.ok) continue;
    const group = groups.get(destination.value) ?? [];
    group.push(source);
    groups.set(destination.value, group);
  }
  const effect = policy.override ? "overwrite each other" : "conflict";
  return [...groups].flatMap(([destination, sources]) => {
    if (sources.length === 1) return [];
    const shown = sources.toSorted().slice(0, sourcesShownMax).join(" and ");
    const more =
      sources.length > sourcesShownMax ? ` and ${sources.length - sourcesShownMax} more` : "";
    const message =
      `${shown}${more} are flattened to the same name, ${destination}, ` +
      `where equal tags ${effect}`;
    return [{ sources, message }];
  });
}
