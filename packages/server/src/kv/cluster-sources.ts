// Reports a cluster to the management API, for a registry and for the pages of a lone PD or store.

import { err, errorMessage, ok, type Result } from "@sampan/env";
import type { HistoryView } from "@sampan/env/history";
import type { ClusterHealth, StoreHealth } from "@sampan/kv/client";
import type { HeatMapReply, MovesReply, RestoreTimesReply, StateReader } from "@sampan/kv/health";
import type { KvReport, KvSource, StoreFailure, StoreResult, StoreSource } from "@sampan/registry";
import {
  type ApiHistory,
  type ApiKvSite,
  type ApiKvStore,
  formatHistory,
  type HistorySpan,
} from "@sampan/registry/schema";

/** They fit `Infrastructure`. */
export interface ClusterSources {
  readonly kv: KvSource;
  readonly store: StoreSource;
  /** Has no series if PD keeps no history. Rejects if PD cannot be reached. */
  readonly history: { readonly store: (span: HistorySpan) => Promise<ApiHistory> };
}

export interface ClusterSourceOptions {
  /** Leaves out keys, and the names and errors of backups. */
  readonly hideKeys?: boolean;
}

type Reader = Pick<StateReader, "callApi" | "health">;

const evictLeader = "evict-leader-scheduler";
const errorCharsMax = 300;
const unsupported: StoreFailure = {
  kind: "unsupported",
  message: "this needs Sampan's placement driver",
};

/** `reader` comes from `createStateReader` in `@sampan/kv/health`. The caller closes it. */
export function createClusterSources(
  reader: Reader,
  { hideKeys = false }: ClusterSourceOptions = {},
): ClusterSources {
  const kv = { read: async () => clusterReport(await reader.health()) };
  const store: StoreSource = {
    sites: () => kv.read().then(({ stores }) => ok(sitesOf(stores)), unavailable),
    moves: () => read<MovesReply>(reader, "moves"),
    async heatMap(figure, span) {
      const map = await read<HeatMapReply>(reader, `heat-map?figure=${figure}&span=${span}`);
      if (!map.ok || !hideKeys) return map;
      const ranges = map.value.ranges.map(({ leader_stores, more_regions, region_ids }) => {
        return { region_ids, more_regions, leader_stores };
      });
      return ok({ ...map.value, ranges });
    },
    async restoreTimes() {
      const times = await read<RestoreTimesReply>(reader, "restore-times");
      if (!times.ok || !hideKeys) return times;
      const backups = times.value.backups.map(({ log, name: _name, ...backup }) => {
        if (log === undefined) return backup;
        const { error: _error, ...state } = log;
        return { ...backup, log: state };
      });
      return ok({ backups });
    },
    setRemoving: (id, isRemoving) =>
      isRemoving
        ? change(reader, "DELETE", `store/${id}`)
        : change(reader, "POST", `store/${id}/state?state=Up`),
    async setEvicted(id, isEvicted) {
      if (isEvicted) {
        // PD accepts an eviction that cannot finish, because tools evict any store before a restart.
        const check = await kv.read().then(({ stores }) => checkEviction(stores, id), unavailable);
        if (!check.ok) return check;
        return await change(reader, "POST", "schedulers", { name: evictLeader, store_id: id });
      }
      const ended = await change(reader, "DELETE", `schedulers/${evictLeader}-${id}`);
      if (ended.ok || ended.error.kind !== "not-found") return ended;
      // If the store exists, it was not evicted.
      return await change(reader, "GET", `store/${id}`);
    },
  };
  async function history(span: HistorySpan): Promise<ApiHistory> {
    const view = await read<HistoryView>(reader, `history?span=${span}`);
    if (view.ok) return formatHistory(view.value);
    if (view.error.kind !== "unsupported") throw new Error(view.error.message);
    return formatHistory({ span, startMs: 0, stepMs: 0, series: [] });
  }
  return { kv, store, history: { store: history } };
}

async function read<Reply>(reader: Reader, path: string): StoreResult<Reply> {
  const reply = await call(reader, "GET", `activity/${path}`);
  if (reply.ok) return ok(reply.value as Reply);
  return reply.error.kind === "not-found" ? err(unsupported) : reply;
}

async function change(...request: Parameters<typeof call>): StoreResult<null> {
  const reply = await call(...request);
  return reply.ok ? ok(null) : reply;
}

async function call(
  reader: Reader,
  method: string,
  path: string,
  body?: object,
): StoreResult<unknown> {
  try {
    const request = { method, path: `/pd/api/v1/${path}`, body: JSON.stringify(body) ?? "" };
    const response = await reader.callApi(request);
    if (response === null) return err(unsupported);
    const value = JSON.parse(response.body);
    const { status } = response;
    if (status === 200) return ok(value);
    const message = `${value?.error ?? `PD responded with ${status}`}`.slice(0, errorCharsMax);
    if (status >= 500) return err({ kind: "unavailable", message });
    return err({ kind: status === 404 ? "not-found" : "refused", message });
  } catch (error) {
    return unavailable(error);
  }
}

function unavailable(error: unknown) {
  const message = `cannot reach the placement driver: ${errorMessage(error)}`;
  return err<StoreFailure>({ kind: "unavailable", message });
}

/** A store that is being drained is `offline` whether or not it runs, so its heartbeats decide. */
function isUp({ reachable, state }: ApiKvStore): boolean {
  return reachable ?? state === "up";
}

function checkEviction(stores: readonly ApiKvStore[], id: number): Result<null, StoreFailure> {
  const others = stores.filter((store) => store.id !== id);
  const isKnown = others.length < stores.length;
  if (!isKnown || others.some(({ evicted, state }) => state === "up" && !evicted)) return ok(null);
  const message =
    `cannot move the leaders off store ${id}: no other store can take them; ` +
    "start or add a store, or allow leaders on one again";
  return err({ kind: "refused", message });
}

function sitesOf(stores: readonly ApiKvStore[]): ApiKvSite[] {
  return [...new Set(stores.map(({ site = "" }) => site))].sort().map((name) => {
    const own = stores.filter(({ site = "" }) => site === name);
    const sum = (figure: "bytes" | "leaders" | "regions") =>
      own.reduce((total, store) => total + (store[figure] ?? 0), 0);
    return {
      name,
      stores: own.map(({ id }) => id).sort((a, b) => a - b),
      stores_up: own.filter(isUp).length,
      regions: sum("regions"),
      leaders: sum("leaders"),
      ...(own.every(({ bytes }) => bytes !== undefined) && { bytes: sum("bytes") }),
    };
  });
}

function clusterReport({ clusterId, members, regions, stores }: ClusterHealth): KvReport {
  const listed = stores.map(apiStore);
  const cluster = {
    id: String(clusterId),
    members: members.map(({ name, urls, isLeader, isReachable }) => ({
      name,
      urls: [...urls],
      leader: isLeader,
      reachable: isReachable,
    })),
    stores: stores.length,
    stores_up: listed.filter(isUp).length,
    stores_disconnected: stores.filter(({ state }) => state === "disconnected").length,
    regions: regions.count,
    regions_without_quorum: regions.withoutQuorum,
    regions_complete: regions.isComplete,
  };
  return { status: { cluster }, stores: listed };
}

function apiStore(store: StoreHealth): ApiKvStore {
  const { address, version, state, regions, leaders, lastHeartbeatMs, disk, details } = store;
  return {
    id: Number(store.id),
    address,
    version,
    labels: store.labels.map(({ key, value }) => `${key}=${value}`),
    state,
    regions,
    leaders,
    ...(lastHeartbeatMs !== null && { last_heartbeat: new Date(lastHeartbeatMs).toISOString() }),
    ...(disk !== null && { disk }),
    site: store.labels.find(({ key }) => key === "zone")?.value ?? "",
    ...(details !== undefined && {
      bytes: details.bytes,
      evicted: details.isEvicted,
      reachable: details.isReachable,
    }),
  };
}
