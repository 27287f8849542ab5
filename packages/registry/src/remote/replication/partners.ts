// Finds damaged content at the other end of the enabled policies. A partner is asked only for names that
// a push policy sends to it, or that a pull policy finds there, so it learns no private name.

import { type Env, IoError } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { RepositoryName } from "@sampan/oci/model";
import { withSnapshot } from "../../base/index.ts";
import type { RepairSource, WantedContent } from "../../content/index.ts";
import { remoteCandidate } from "../registries/repair-candidate.ts";
import { destinationOf } from "./policies/filters.core.ts";
import { listPolicies } from "./policies/policies.store.ts";
import type { Policy } from "./policies/policy.core.ts";
import { type ReplicationDeps, Sides } from "./transfer/sides.ts";

/** A series of repairs shares one listing of a partner's repositories, or its failure. */
const listingMs = 30_000;
const listingsMax = 16;

export function createPartnerSource(env: Env, deps: ReplicationDeps): RepairSource {
  const listings = new BoundedCache<string, ReturnType<Sides["listRepositories"]>>({
    clock: env.clock,
    max: listingsMax,
    ttlMs: listingMs,
  });

  async function remoteNames(policy: Policy, { repositories }: WantedContent, signal: AbortSignal) {
    const sides = await Sides.open(env, deps, policy);
    if (sides.refusal !== null) return [];
    const mapped = (source: RepositoryName) => {
      const name = destinationOf(policy, source);
      return name.ok ? [name.value] : [];
    };
    if (policy.direction === "push") {
      return repositories.filter(sides.filters.repository).flatMap(mapped);
    }
    const prefix = policy.destNamespace && `${policy.destNamespace}/`;
    if (!repositories.some((name) => name.startsWith(prefix))) return [];
    // The mapping drops path components, so it cannot be reversed.
    const key = `${policy.id}/${policy.changeTs}`;
    let listing = listings.get(key);
    if (listing === undefined) {
      listing = sides.listRepositories(signal);
      listings.set(key, listing);
    }
    const listed = await listing;
    if (!listed.ok) throw new IoError("refused", listed.error.message);
    return listed.value.filter((name) => mapped(name).some((to) => repositories.includes(to)));
  }

  async function* candidatesOf(policy: Policy, wanted: WantedContent, signal: AbortSignal) {
    const names = new Set(await remoteNames(policy, wanted, signal));
    if (names.size === 0) return;
    const connection = await deps.connect(policy.registryId);
    if (!connection.ok) throw new IoError("unavailable", connection.error.message);
    const remote = connection.value;
    try {
      for (const name of names) {
        const origin = `${name} in registry "${remote.registry.name}"`;
        yield remoteCandidate(origin, () => remote.repository(name), wanted, signal);
      }
    } finally {
      remote.close();
    }
  }

  return {
    name: "replication",
    async *candidates(wanted, signal) {
      for (const policy of await withSnapshot(deps.store, listPolicies)) {
        try {
          if (policy.enabled) yield* candidatesOf(policy, wanted, signal);
        } catch (error) {
          // The repair logs the failure, and continues with the next policy.
          yield { origin: `policy "${policy.name}"`, open: () => Promise.reject(error) };
        }
      }
    },
  };
}
