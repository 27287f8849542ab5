// The region endpoints of PD's HTTP API (PD's server/api/region.go and stats.go). Keys are region keys.

import {
  type Peer,
  peerCount,
  type Region,
  type RegionStats,
  type StoreId,
} from "../../core/index.ts";
import type { KeySpan, Regions } from "../regions.ts";
import type { Rules } from "../rules/rules.ts";
import { type Scheduler, silentMs } from "../schedule/scheduler.ts";
import type { Stores } from "../stores.ts";
import { listRegions, type RegionList, responseRegionsMax } from "./region-list.ts";
import type { Reply, RouteTable } from "./route-table.ts";

export interface RegionsApiDeps {
  readonly regions: Regions;
  readonly scheduler: Pick<Scheduler, "silenceMs" | "survey">;
  readonly rules: Rules;
  readonly stores: Stores;
  readonly isStandalone: () => boolean;
}

const noKey = Buffer.alloc(0);
/** As in PD, for `regions/key` without a limit. */
const limitDefault = 16;
/** If the regions do not fit one response, a ranking is cut off here, as in PD. */
const rankedMax = 10_240;

/** The states that `regions/check` lists. */
const checks: Readonly<Record<string, (deps: RegionsApiDeps, region: Region) => boolean>> = {
  "miss-peer": (deps, region) => region.peers.length < wantedPeers(deps, region),
  "extra-peer": (deps, region) => region.peers.length > wantedPeers(deps, region),
  "down-peer": (deps, region) => downPeers(deps, region).length > 0,
  "pending-peer": (deps, region) => pendingPeers(deps, region).length > 0,
  "learner-peer": (_, { peers }) => peers.some(({ role }) => role === "learner"),
  "offline-peer": ({ stores }, { peers }) => peers.some(({ storeId }) => stores.isLeaving(storeId)),
  "empty-region": ({ regions }, region) => isEmpty(regions.statsOf(region)),
  "undersized-region": ({ regions }, region) => regions.smallSizeOf(region) !== undefined,
};

/** The peers that pd-ctl's `region store --type` selects. */
const peerTypes: Readonly<
  Record<string, (deps: RegionsApiDeps, region: Region) => readonly Peer[]>
> = {
  all: (_, { peers }) => peers,
  leader: ({ regions }, region) =>
    region.peers.filter(({ id }) => id === regions.leaderOf(region)?.id),
  follower: ({ regions }, region) =>
    region.peers.filter(
      ({ id, role }) => role !== "learner" && id !== regions.leaderOf(region)?.id,
    ),
  learner: (_, { peers }) => peers.filter(({ role }) => role === "learner"),
  pending: pendingPeers,
};

/** The orders of pd-ctl's `region top…`. */
const rankings: Readonly<Record<string, (stats: RegionStats, region: Region) => number>> = {
  size: ({ mebibytes }) => mebibytes,
  keys: ({ keys }) => keys,
  readflow: ({ read }) => read.bytes,
  readquery: ({ read }) => read.queries,
  writeflow: ({ write }) => write.bytes,
  writequery: ({ write }) => write.queries,
  confver: (_, { epoch }) => epoch.confVersion,
  version: (_, { epoch }) => epoch.version,
};

export const regionRoutes: RouteTable<RegionsApiDeps> = {
  "GET region/id/{}": (deps, { parameters: [id] }) => {
    const region = deps.regions.byId(Number(id));
    return region === null ? [404, `region ${id} not found`] : [200, regionPage(deps, region)];
  },
  "GET region/key/{}": (deps, { keys: [key = noKey] }) =>
    deps.regions.isBootstrapped
      ? [200, regionPage(deps, deps.regions.byKey(key))]
      : [404, "the cluster has no regions yet"],
  "GET regions": (deps, { cursor }) => list(deps, { cursor }),
  "GET regions/check/hist-(size|keys)": async ({ regions }, { parameters: [name], query }) => {
    const bound = Number(query.get("bound")?.toString() || (name === "size" ? 10 : 10_000));
    if (!Number.isSafeInteger(bound) || bound < 1)
      return [400, '"bound" must be a whole number above 0'];
    const figure = name === "size" ? "mebibytes" : "keys";
    const counts = new Map<number, number>();
    await regions.walk((region) => {
      const start = bound * Math.floor(regions.statsOf(region)[figure] / bound);
      counts.set(start, (counts.get(start) ?? 0) + 1);
    });
    const sorted = [...counts].sort(([a], [b]) => a - b);
    return [200, sorted.map(([start, count]) => ({ start, end: start + bound - 1, count }))];
  },
  "GET regions/check/{}": (deps, { cursor, parameters: [name = ""] }) => {
    const check = Object.hasOwn(checks, name) ? checks[name] : undefined;
    if (check === undefined)
      return [404, `the checks are ${Object.keys(checks).join(", ")}, hist-size and hist-keys`];
    return list(deps, { cursor, isWanted: (region) => check(deps, region) });
  },
  [`GET regions/(${Object.keys(rankings).join("|")})`]: async (
    deps,
    { parameters: [name = ""], query },
  ) => {
    const limit = Number(query.get("limit")?.toString() || limitDefault);
    if (!Number.isSafeInteger(limit) || limit < 0) return [400, '"limit" must be a whole number'];
    const rank = (region: Region) => rankings[name]?.(deps.regions.statsOf(region), region) ?? 0;
    const most = deps.regions.count > responseRegionsMax ? Math.min(limit, rankedMax) : limit;
    return listed(deps, await highest(deps.regions, rank, most));
  },
  "GET regions/sibling/{}": (deps, { parameters: [id] }) => {
    const { regions } = deps;
    const region = regions.byId(Number(id));
    if (region === null) return [404, `region ${id} not found`];
    const next = region.endKey === null ? null : regions.byKey(region.endKey);
    return listed(
      deps,
      [regions.previous(region.startKey), next].flatMap((each) => each ?? []),
    );
  },
  "GET regions/count": ({ regions }) => [200, { count: regions.count }],
  "GET regions/key": (deps, { cursor, query }) => {
    const limit = Number(query.get("limit")?.toString() || limitDefault);
    if (!Number.isSafeInteger(limit)) return [400, '"limit" must be a whole number'];
    return list(deps, {
      cursor,
      start: query.get("key"),
      end: query.get("end_key"),
      ...(limit > 0 && { limit }),
    });
  },
  "GET regions/store/{}": (deps, { cursor, parameters: [id], query }) => {
    const type = query.get("type")?.toString() || "all";
    const peersOf = Object.hasOwn(peerTypes, type) ? peerTypes[type] : undefined;
    if (peersOf === undefined)
      return [400, `"type" must be one of ${Object.keys(peerTypes).join(", ")}`];
    const isOnStore = (region: Region) =>
      peersOf(deps, region).some(({ storeId }) => `${storeId}` === id);
    return list(deps, { cursor, isWanted: isOnStore });
  },
  "GET regions/replicated": async ({ regions, scheduler }, { query }) => {
    const bounds = ["startKey", "endKey"].map((name) => query.get(name)?.toString() ?? "");
    if (!bounds.every((key) => /^([0-9a-f]{2})*$/i.test(key))) {
      return [400, '"startKey" and "endKey" must be hexadecimal'];
    }
    const [start, end] = bounds.map((key) => Buffer.from(key, "hex"));
    const survey = await scheduler.survey(scan(regions, start, end));
    const unfit = survey.regions.filter(({ fits }) => !fits);
    if (unfit.length === 0) return [200, "REPLICATED"];
    return [200, unfit.some(({ isMoving }) => isMoving) ? "INPROGRESS" : "PENDING"];
  },
  "GET stats/region": async ({ regions }, { query }) => {
    const found = await statistics(regions, {
      start: query.get("start_key"),
      end: query.get("end_key"),
    });
    return [200, query.has("count") ? { count: found.count } : found];
  },
};

/** An empty end is unbounded. */
function scan(regions: Regions, start: Buffer = noKey, end: Buffer = noKey): readonly Region[] {
  return regions.isBootstrapped ? regions.scan(start, end.length === 0 ? null : end, null) : [];
}

function listed(deps: RegionsApiDeps, found: readonly Region[]): Reply {
  return [200, { count: found.length, regions: found.map((each) => regionPage(deps, each)) }];
}

function list(deps: RegionsApiDeps, wanted: RegionList): Promise<Reply> {
  return listRegions(deps.regions, wanted, (region) => regionPage(deps, region));
}

async function highest(
  regions: Regions,
  rankOf: (region: Region) => number,
  limit: number,
): Promise<readonly Region[]> {
  let best: { readonly region: Region; readonly rank: number }[] = [];
  let threshold = -1;
  const trim = () => best.sort((a, b) => b.rank - a.rank).slice(0, limit);
  await regions.walk((region) => {
    const rank = rankOf(region);
    if (rank <= threshold || best.push({ region, rank }) <= 2 * limit) return;
    best = trim();
    threshold = best.at(-1)?.rank ?? rank;
  });
  return trim().map(({ region }) => region);
}

async function statistics(regions: Regions, span: KeySpan) {
  const sums = {
    count: 0,
    empty_count: 0,
    storage_size: 0,
    storage_keys: 0,
    store_leader_count: {},
    store_peer_count: {},
    // A Sampan extension: the sums omit the regions whose leader has not measured them yet.
    unmeasured_count: 0,
  };
  await regions.walk((region) => {
    const stats = regions.statsOf(region);
    const leader = regions.leaderOf(region);
    sums.count += 1;
    sums.storage_size += stats.mebibytes;
    if (stats.mebibytes === 0) sums.unmeasured_count += 1;
    else sums.storage_keys += stats.keys;
    if (isEmpty(stats)) sums.empty_count += 1;
    if (leader !== null) tally(sums.store_leader_count, leader);
    for (const peer of region.peers) tally(sums.store_peer_count, peer);
  }, span);
  return sums;
}

function isEmpty({ keys, mebibytes }: RegionStats): boolean {
  return mebibytes === 1 && keys === 0;
}

function tally(counts: Record<StoreId, number>, { storeId }: Peer): void {
  counts[storeId] = (counts[storeId] ?? 0) + 1;
}

const roleNames = {
  voter: "Voter",
  learner: "Learner",
  "incoming-voter": "IncomingVoter",
  "demoting-voter": "DemotingVoter",
} as const;

function wantedPeers({ rules }: RegionsApiDeps, { startKey }: Region): number {
  return peerCount(rules.current.rulesAt(startKey));
}

function downPeers(
  { isStandalone, scheduler }: RegionsApiDeps,
  { peers }: Region,
): readonly Peer[] {
  return peers.filter(({ storeId }) => scheduler.silenceMs(storeId) >= silentMs && !isStandalone());
}

function pendingPeers({ regions }: RegionsApiDeps, region: Region): readonly Peer[] {
  const pending = regions.reportedRegion(region)?.pending ?? [];
  return region.peers.filter(({ id }) => pending.includes(id));
}

function peerPage({ id, role, storeId }: Peer): object {
  const page = { id, store_id: storeId, role_name: roleNames[role] };
  return role === "learner" ? { ...page, is_learner: true } : page;
}

function regionPage(deps: RegionsApiDeps, region: Region): object {
  const { regions } = deps;
  const { id, startKey, endKey, epoch, peers } = region;
  const leader = regions.leaderOf(region);
  const { keys, mebibytes, read, write } = regions.statsOf(region);
  const pending = pendingPeers(deps, region).map(peerPage);
  const down = downPeers(deps, region).map((peer) => {
    const seconds = Math.floor(deps.scheduler.silenceMs(peer.storeId) / 1_000);
    return { peer: peerPage(peer), down_seconds: seconds };
  });
  return {
    id,
    start_key: hex(startKey),
    end_key: hex(endKey ?? noKey),
    epoch: { conf_ver: epoch.confVersion, version: epoch.version },
    peers: peers.map(peerPage),
    leader: leader === null ? {} : peerPage(leader),
    ...(down.length > 0 && { down_peers: down }),
    ...(pending.length > 0 && { pending_peers: pending }),
    written_bytes: write.bytes,
    read_bytes: read.bytes,
    written_keys: write.keys,
    read_keys: read.keys,
    approximate_size: mebibytes,
    approximate_keys: keys,
  };
}

function hex(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("hex").toUpperCase();
}
