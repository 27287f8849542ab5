// Summarizes the cluster by site, which is the `zone` label of stores and PD members.

import { physicalMs, type StoreId, staysVoter } from "../core/index.ts";
import type { MinResolvedTs } from "./gc/min-resolved-ts.ts";
import type { RouteTable } from "./http/route-table.ts";
import type { PdMembers } from "./pd-members.ts";
import type { Regions } from "./regions.ts";
import { type Scheduler, silentMs } from "./schedule/scheduler.ts";
import type { Stores } from "./stores.ts";

export interface SiteDeps {
  readonly members: () => PdMembers;
  readonly stores: Stores;
  readonly regions: Regions;
  readonly scheduler: Pick<Scheduler, "silenceMs">;
  readonly resolved: MinResolvedTs;
  /** PD's time, in Unix milliseconds. */
  readonly nowMs: () => number;
}

/** An item of `GET /pd/api/v1/sites`. */
export type SiteStatus = {
  /** Empty for the nodes that have no zone. */
  readonly name: string;
  readonly stores: readonly StoreId[];
  readonly stores_up: number;
  readonly members: readonly string[];
  readonly members_up: number;
  readonly voters: number;
  readonly learners: number;
  readonly leaders: number;
  /** The age of the oldest safe timestamp of the site's replicas, or null if it is unknown. */
  readonly lag_ms: number | null;
  /** The regions that would have no majority of their voters without this site. */
  readonly dependent_regions: number;
};

/** A Sampan extension. */
export const siteRoutes: RouteTable<SiteDeps> = {
  "GET sites": async (deps) => [200, await siteStatuses(deps)],
};

/** Returns the sites by name, or none if no node has a zone. */
async function siteStatuses(deps: SiteDeps): Promise<readonly SiteStatus[]> {
  const { regions, scheduler, stores } = deps;
  const { absent, all: members, zoneOf = () => "" } = deps.members();
  const present = stores.all().filter(({ id }) => !stores.hasLeft(id));
  const zones = new Map(
    present.map(({ id, labels }) => {
      return [Number(id), labels?.find(({ key }) => key === "zone")?.value ?? ""];
    }),
  );
  const names = new Set([...zones.values(), ...members.map(({ memberId }) => zoneOf(memberId))]);
  if ([...names].every((name) => name === "")) return [];
  const sites = new Map(
    [...names]
      .sort()
      .map((name) => [name, { voters: 0, learners: 0, leaders: 0, dependent_regions: 0 }]),
  );
  const countsOf = new Map([...zones].map(([id, name]) => [id, sites.get(name)]));
  await regions.walk((region) => {
    const leader = regions.leaderOf(region);
    for (const peer of region.peers) {
      const counts = countsOf.get(peer.storeId);
      if (counts === undefined) continue;
      counts[peer.role === "learner" ? "learners" : "voters"] += 1;
      if (peer === leader) counts.leaders += 1;
    }
    const voters = region.peers.filter(staysVoter).map(({ storeId }) => countsOf.get(storeId));
    for (const counts of sites.values()) {
      if (2 * voters.filter((each) => each === counts).length >= voters.length)
        counts.dependent_regions += 1;
    }
  });
  return [...sites].map(([name, counts]) => {
    const ids = [...zones.keys()].filter((id) => zones.get(id) === name);
    const own = members.filter(({ memberId }) => zoneOf(memberId) === name);
    return {
      name,
      stores: ids.sort((a, b) => a - b),
      stores_up: ids.filter((id) => scheduler.silenceMs(id) < silentMs).length,
      members: own.map((member) => member.name),
      members_up: own.filter((member) => !absent.has(member.name)).length,
      ...counts,
      lag_ms: lagMs(
        deps,
        ids.filter((id) => regions.onStore(id).regions.size > 0),
      ),
    };
  });
}

function lagMs({ nowMs, resolved }: SiteDeps, stores: readonly StoreId[]): number | null {
  const safe = stores.map((id) => resolved.of(id));
  if (safe.length === 0 || safe.includes(0n)) return null;
  return Math.max(0, Math.round(nowMs() - Math.min(...safe.map(physicalMs))));
}
