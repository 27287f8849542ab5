// A replication policy excludes labels by name. If such a label were deleted or renamed, the policy
// would send its artifacts to the other registry.

import type { Reader } from "@sampan/kv/txn";
import { type Label, labelManifests } from "../../../content/index.ts";
import { compileFilters } from "./filters.core.ts";
import { listPolicies } from "./policies.store.ts";

/** A label on this many artifacts counts as being in every repository. */
const artifactsMax = 1_000;

/** Returns the ID of a push policy, enabled or not, from which the label withholds an artifact, or null. */
export async function findExcludingPolicy(reader: Reader, label: Label): Promise<number | null> {
  const policies = (await listPolicies(reader)).filter(
    ({ direction, filters }) =>
      direction === "push" &&
      filters.some(
        (each) =>
          each.type === "label" &&
          each.decoration === "excludes" &&
          each.value.includes(label.name),
      ),
  );
  if (policies.length === 0) return null;
  const range = labelManifests.range({ labelId: label.id });
  const entries = await labelManifests.scanIds(reader, range, { limit: artifactsMax });
  const repositories = [...new Set(entries.map(({ repository }) => repository))];
  const found = policies.find(
    ({ filters }) =>
      entries.length === artifactsMax || repositories.some(compileFilters(filters).repository),
  );
  return found?.id ?? null;
}
