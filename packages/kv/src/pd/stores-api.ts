// The store endpoints of PD's HTTP API (PD's server/api/store.go).

import * as metapb from "../proto/metapb.ts";
import type { Regions } from "./regions.ts";
import type { Reply, RouteTable } from "./route-table.ts";
import { type Scheduler, silentMs } from "./scheduler.ts";
import type { Settings } from "./settings/settings.ts";
import type { StoreMessage, Stores } from "./stores.ts";

export interface StoresApiDeps {
  readonly stores: Stores;
  readonly regions: Regions;
  readonly settings: Settings;
  readonly scheduler: Pick<Scheduler, "silenceMs">;
  readonly replicas: number;
}

export const storeRoutes: RouteTable<StoresApiDeps> = {
  "GET stores": (deps) => {
    const all = deps.stores.all().filter(({ id }) => !deps.stores.hasLeft(id));
    return [200, { count: all.length, stores: all.map((store) => storePage(deps, store)) }];
  },
  "GET store/{}": (deps, { parameters: [id] }) =>
    withStore(deps, id, (store) => [200, storePage(deps, store)]),
  "DELETE store/{}": (deps, { parameters: [id] }) =>
    withStore(deps, id, (store) => setLeaving(deps, store, true)),
  "POST store/{}/state": (deps, { parameters: [id], query }) => {
    const state = query.get("state")?.toString().toLowerCase();
    if (state !== "up" && state !== "offline") return [400, '"state" must be Up or Offline'];
    return withStore(deps, id, (store) => setLeaving(deps, store, state === "offline"));
  },
};

function withStore(
  { stores }: StoresApiDeps,
  id: string | undefined,
  answer: (store: StoreMessage) => Reply | Promise<Reply>,
): Reply | Promise<Reply> {
  const store = stores.all().find((each) => `${each.id}` === id);
  return store === undefined ? [404, `store ${id} not found`] : answer(store);
}

async function setLeaving(
  { stores }: StoresApiDeps,
  { id }: StoreMessage,
  isLeaving: boolean,
): Promise<Reply> {
  if (!(await stores.setLeaving(id, isLeaving))) return [404, `store ${id} not found`];
  return [200, isLeaving ? "The store is set as Offline." : "The store's state is updated."];
}

function storePage(deps: StoresApiDeps, store: StoreMessage): object {
  const { regions, stores } = deps;
  const id = Number(store.id);
  const own = regions
    .scan(Buffer.alloc(0), null, null)
    .filter(({ peers }) => peers.some(({ storeId }) => storeId === id));
  const leaders = own.filter((region) => regions.leaderOf(region)?.storeId === id);
  // A Sampan extension: after a PD restart, the store may also lead these unreported regions.
  const unreported = own.filter((region) => regions.reportedRegion(region) === null).length;
  const liveness = livenessOf(deps, store);
  const isLeaving = store.state === metapb.StoreState.offline;
  const { available = 0n, capacity = 0n } = stores.diskOf(store.id) ?? {};
  return {
    store: {
      id,
      address: store.address ?? "",
      labels: (store.labels ?? []).map(({ key = "", value = "" }) => ({ key, value })),
      version: store.version ?? "",
      peer_address: store.peerAddress ?? "",
      status_address: store.statusAddress ?? "",
      node_state: store.nodeState ?? metapb.NodeState.serving,
      state_name: isLeaving ? "Offline" : liveness,
    },
    status: {
      capacity: formatBytes(Number(capacity)),
      available: formatBytes(Number(available)),
      leader_count: leaders.length,
      region_count: own.length,
      slow_score: deps.stores.slowScoreOf(store.id),
      ...(unreported > 0 && { unreported_region_count: unreported }),
      // A Sampan extension: "Offline" does not show whether the store is reachable.
      ...(isLeaving && { liveness }),
    },
  };
}

/** With one replica, heartbeats are not required and the store is always "Up". */
function livenessOf({ replicas, scheduler, settings }: StoresApiDeps, store: StoreMessage): string {
  const silence = replicas === 1 ? 0 : scheduler.silenceMs(Number(store.id));
  if (silence >= settings.get("max-store-down-time")) return "Down";
  return silence >= silentMs ? "Disconnected" : "Up";
}

const byteUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

/** Formats a size as PD does, such as `1.5GiB`. BR and Lightning parse it. */
function formatBytes(bytes: number): string {
  const power = Math.floor(Math.log2(Math.max(1, bytes)) / 10);
  return `${Number((bytes / 1024 ** power).toPrecision(4))}${byteUnits[power]}`;
}
