// The hot spot endpoints of PD's HTTP API (PD's server/api/hot_status.go). Rates are per second. A
// write counts on every store of its region, and a read on the leader's. A silent store has no
// load, and what it last reported as a leader is outdated.

import {
  type Flow,
  type FlowKind,
  type Peer,
  perSecond,
  type Region,
  type StoreId,
} from "../../core/index.ts";
import type { Reply, RouteRequest, RouteTable } from "./route-table.ts";
import { livenessOf, type StoresApiDeps } from "./stores-api.ts";

interface PeerFlow {
  readonly region: Region;
  readonly peer: Peer;
  readonly isLeader: boolean;
  readonly flow: Flow;
}

export const hotspotRoutes: RouteTable<StoresApiDeps> = {
  "GET hotspot/regions/read": (deps, request) => hotRegions(deps, "read", request),
  "GET hotspot/regions/write": (deps, request) => hotRegions(deps, "write", request),
  "GET hotspot/stores": async (deps) => {
    const figures = { bytes: "bytes", keys: "keys", query: "queries" } as const;
    const all = {
      write: await peerFlows(deps, "write"),
      read: await peerFlows(deps, "read"),
    };
    const rates = (["write", "read"] as const).flatMap((kind) => {
      return Object.entries(figures).map(([name, figure]) => {
        return [`${name}-${kind}-rate`, byStore(all[kind], (own) => rateOf(own, figure))];
      });
    });
    return [200, Object.fromEntries(rates)];
  },
};

async function hotRegions(
  deps: StoresApiDeps,
  kind: FlowKind,
  { repeated }: RouteRequest,
): Promise<Reply> {
  const wanted = repeated("store_id");
  const flows = (await peerFlows(deps, kind)).filter(({ peer }) => {
    return wanted.length === 0 || wanted.includes(`${peer.storeId}`);
  });
  const leaders = flows.filter(({ isLeader }) => isLeader);
  return [200, { as_peer: byStore(flows, storePage), as_leader: byStore(leaders, storePage) }];
}

/** The flows that are not hot are summed up: one for a store's leaders, and one for its other peers. */
async function peerFlows(deps: StoresApiDeps, kind: FlowKind): Promise<readonly PeerFlow[]> {
  const { regions, stores } = deps;
  const silent = new Set(
    stores.all().flatMap((store) => (livenessOf(deps, store) === "Up" ? [] : Number(store.id))),
  );
  const flows: PeerFlow[] = [];
  const leaderSums = new Map<StoreId, Record<keyof Flow, number>>();
  const otherSums: typeof leaderSums = new Map();
  await regions.walk((region) => {
    const flow = regions.statsOf(region)[kind];
    const leader = regions.leaderOf(region);
    if (leader !== null && silent.has(leader.storeId)) return;
    for (const peer of region.peers.filter((each) => kind === "write" || each === leader)) {
      if (silent.has(peer.storeId)) continue;
      const isLeader = peer === leader;
      const sums = isLeader ? leaderSums : otherSums;
      const sum = sums.get(peer.storeId);
      if (flow.hotDegree > 0) flows.push({ region, peer, isLeader, flow });
      else if (sum === undefined) {
        const first = { ...flow };
        sums.set(peer.storeId, first);
        flows.push({ region, peer, isLeader, flow: first });
      } else {
        sum.bytes += flow.bytes;
        sum.keys += flow.keys;
        sum.queries += flow.queries;
      }
    }
  });
  return flows;
}

function byStore<Page>(
  flows: readonly PeerFlow[],
  page: (own: readonly PeerFlow[]) => Page,
): Record<StoreId, Page> {
  const stores = [...new Set(flows.map(({ peer }) => peer.storeId))];
  return Object.fromEntries(
    stores.map((id) => [id, page(flows.filter(({ peer }) => peer.storeId === id))]),
  );
}

function rateOf(flows: readonly PeerFlow[], figure: "bytes" | "keys" | "queries"): number {
  return perSecond(flows.reduce((sum, { flow }) => sum + flow[figure], 0));
}

function storePage(own: readonly PeerFlow[]): object {
  const hot = own.filter(({ flow }) => flow.hotDegree > 0);
  return {
    store_bytes: rateOf(own, "bytes"),
    store_keys: rateOf(own, "keys"),
    store_query: rateOf(own, "queries"),
    total_flow_bytes: rateOf(hot, "bytes"),
    total_flow_keys: rateOf(hot, "keys"),
    total_flow_query: rateOf(hot, "queries"),
    regions_count: hot.length,
    statistics: hot.map(({ flow, isLeader, peer, region }) => ({
      store_id: peer.storeId,
      stores: region.peers.map(({ storeId }) => storeId),
      is_leader: isLeader,
      is_learner: peer.role === "learner",
      region_id: region.id,
      hot_degree: flow.hotDegree,
      flow_bytes: perSecond(flow.bytes),
      flow_keys: perSecond(flow.keys),
      flow_query: perSecond(flow.queries),
    })),
  };
}
