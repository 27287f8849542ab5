// A replication policy excludes labels by name. If such a label were deleted or renamed, the policy
// would send its artifacts to the other registry.

import type { Reader } from "@sampan/kv/txn";
import { compileFilters } from "../replication/policies/filters.core.ts";
import { listPolicies } from "../replication/policies/policies.store.ts";
import { labelManifestsRange } from "./label-keys.store.ts";
import { type Label, manifestIn } from "./labels.store.ts";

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
  const entries = await reader.scan(labelManifestsRange(label.id, null), {
    limit: artifactsMax,
    keysOnly: true,
  });
  const repositories = [...new Set(entries.map(({ key }) => manifestIn(key).repository))];
  const found = policies.find(
    ({ filters }) =>
      entries.length === artifactsMax || repositories.some(compileFilters(filters).repository),
  );
  return found?.id ?? null;
}
