// Finds the artifacts that stay because they run, here or from a replica. All their tags stay too, since a
// container may need its tag for its next start. Each deletion checks the local inventory again.

import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type Cause, withSnapshot } from "../../base/index.ts";
import { explainProtection, findProtections, mayTakeStopped } from "../../content/index.ts";
import { type RetentionDeps, verdictFor } from "./removal.ts";
import type { ReplicaPulls } from "./replica-pulls.ts";
import type { Verdict } from "./task-log.core.ts";

export type FindRunning = (
  digests: readonly Digest[],
) => Promise<Map<Digest, { readonly verdict: Verdict; readonly reason: string }>>;

/** Without `known`, it asks the replicas when an artifact would first be deleted. */
export function runningFinder(
  { store, replicaPulls, cause }: RetentionDeps & { readonly cause: Cause },
  {
    repository,
    known,
  }: { readonly repository: RepositoryName; readonly known: ReplicaPulls | null },
  warn: (message: string) => void,
): FindRunning {
  let replicas = known && Promise.resolve<ReplicaPulls | null>(known);
  async function ask(): Promise<ReplicaPulls | null> {
    const found = await replicaPulls(repository, { onlyRunning: true });
    for (const warning of found?.warnings ?? []) warn(warning);
    return found;
  }
  return async (digests) => {
    const kept: Awaited<ReturnType<FindRunning>> = new Map();
    if (digests.length === 0) return kept;
    replicas ??= ask();
    const atReplicas = await replicas;
    const manifests = digests.map((digest) => ({ repository, digest }));
    const [protections, takesStopped] = await withSnapshot(store, (reader) =>
      Promise.all([
        findProtections(reader, manifests, { cause }),
        !atReplicas?.stopped.size || mayTakeStopped(reader, repository, { cause }),
      ]),
    );
    for (const [at, digest] of digests.entries()) {
      const protection = protections[at];
      if (protection)
        kept.set(digest, {
          verdict: verdictFor(protection),
          reason: explainProtection(protection),
        });
      else if (atReplicas?.running.has(digest))
        kept.set(digest, { verdict: "RUNNING", reason: "it runs from a replica" });
      else if (!takesStopped && atReplicas?.stopped.has(digest))
        kept.set(digest, { verdict: "STOPPED", reason: "it has recently stopped at a replica" });
    }
    return kept;
  };
}
