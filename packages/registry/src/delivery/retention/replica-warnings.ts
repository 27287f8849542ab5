// Warns the author of a rule by pull time about replicas whose pulls it may not see.

import type { Snapshot } from "@sampan/kv/txn";
import { listRepositoryNames } from "../../content/index.ts";
import { compileFilters, findRemoteRegistry } from "../../remote/index.ts";
import { dependsOnPulls } from "./evaluation.core.ts";
import { findPolicy } from "./records.store.ts";
import { listDeletingPolicies } from "./replica-pulls.ts";

/** A run warns about the repositories beyond these. */
const repositoriesMax = 1_000;

export async function listReplicaWarnings(reader: Snapshot, id: number): Promise<string[]> {
  const [policy, deleting] = await Promise.all([
    findPolicy(reader, id),
    listDeletingPolicies(reader),
  ]);
  if (
    deleting.length === 0 ||
    !policy?.rules.some((rule) => !rule.disabled && dependsOnPulls(rule))
  )
    return [];
  const cursor = { project: policy.project, after: null, limit: repositoriesMax };
  const { names } = await listRepositoryNames(reader, cursor);
  const warnings = deleting
    .filter(({ filters }) => names.some(compileFilters(filters).repository))
    .map(async ({ name, registryId }) =>
      (await findRemoteRegistry(reader, registryId))?.type === "harbor"
        ? []
        : [
            `the replication policy ${name} copies deletions by pull time ` +
              "only if its replica is a Sampan or a Harbor",
          ],
    );
  return (await Promise.all(warnings)).flat();
}
