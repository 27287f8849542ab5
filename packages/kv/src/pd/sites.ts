// Summarizes the cluster by site, which is the `zone` label of stores and PD members.

import { physicalMs, type StoreId, staysVoter } from "../core/index.ts";
import type { MinResolvedTs } from "./min-resolved-ts.ts";
import type { PdMembers } from "./pd-members.ts";
import type { Regions } from "./regions.ts";
import { type Scheduler, silentMs } from "./scheduler.ts";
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

/** Returns the sites by name, or none if no node has a zone. */
export function siteStatuses(deps: SiteDeps): readonly SiteStatus[] {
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
  const all = regions.isBootstrapped ? regions.scan(Buffer.alloc(0), null, null) : [];
  return [...names].sort().map((name) => {
    const isHere = (peer: { storeId: StoreId } | null) => zones.get(peer?.storeId ?? 0) === name;
    const ids = [...zones.keys()].filter((storeId) => isHere({ storeId }));
    const own = members.filter(({ memberId }) => zoneOf(memberId) === name);
    const peers = all.flatMap((region) => region.peers.filter(isHere));
    const dependent = all.filter((region) => {
      const voters = region.peers.filter(staysVoter);
      return 2 * voters.filter(isHere).length >= voters.length;
    });
    return {
      name,
      stores: ids.sort((a, b) => a - b),
      stores_up: ids.filter((id) => scheduler.silenceMs(id) < silentMs).length,
      members: own.map((member) => member.name),
      members_up: own.filter((member) => !absent.has(member.name)).length,
      voters: peers.filter(({ role }) => role !== "learner").length,
      learners: peers.filter(({ role }) => role === "learner").length,
      leaders: all.filter((region) => isHere(regions.leaderOf(region))).length,
      lag_ms: lagMs(deps, new Set(peers.map(({ storeId }) => storeId))),
      dependent_regions: dependent.length,
    };
  });
}

function lagMs({ nowMs, resolved }: SiteDeps, stores: ReadonlySet<StoreId>): number | null {
  const safe = [...stores].map((id) => resolved.of(id));
  if (safe.length === 0 || safe.includes(0n)) return null;
  return Math.max(0, Math.round(nowMs() - Math.min(...safe.map(physicalMs))));
}
