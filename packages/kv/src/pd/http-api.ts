// PD's HTTP API under /pd/api/v1, as pd-ctl, dashboards and client test suites use it. Responses
// follow PD's server/api.

import type { Draft } from "../proto/codec.ts";
import * as metapb from "../proto/metapb.ts";
import type { Member } from "../proto/pdpb.ts";
import { type EvictionRequest, evictLeader, parseEvictionRequest } from "./eviction-request.ts";
import type { Features } from "./features.ts";
import { type LabelsApiDeps, labelRoutes } from "./labels/labels-api.ts";
import type { MinResolvedTs } from "./min-resolved-ts.ts";
import type { PdMembers } from "./pd-members.ts";
import type { Regions } from "./regions.ts";
import { type RegionsApiDeps, regionRoutes } from "./regions-api.ts";
import { callRoute } from "./route-table.ts";
import { groupRoutes } from "./rules/groups-api.ts";
import { type RulesApiDeps, ruleRoutes } from "./rules/rules-api.ts";
import { type Scheduler, silentMs } from "./scheduler.ts";
import { type SiteDeps, siteStatuses } from "./sites.ts";
import { release, type StoreMessage, type Stores } from "./stores.ts";

export interface HttpApiDeps extends LabelsApiDeps, RegionsApiDeps, RulesApiDeps, SiteDeps {
  readonly clusterId: bigint;
  readonly members: () => PdMembers;
  readonly stores: Stores;
  readonly features: Features;
  readonly regions: Regions;
  readonly resolved: MinResolvedTs;
  readonly scheduler: Pick<Scheduler, "silenceMs" | "survey">;
  readonly replicas: number;
  readonly storeDownMs: number;
}

/** A JSON value. Integers may be bigint, so that 64-bit IDs are rendered exactly. */
export type HttpApiValue =
  | string
  | number
  | bigint
  | boolean
  | null
  | readonly HttpApiValue[]
  | { readonly [name: string]: HttpApiValue };

type Page = (deps: HttpApiDeps, name: string) => HttpApiValue | undefined;

const prefix = "/pd/api/v1/";

/**
 * GET endpoints by path after the prefix. `{}` is a path parameter; returning undefined gives 404.
 */
const pages: Readonly<Record<string, Page>> = {
  cluster: ({ clusterId, replicas }) => ({ id: clusterId, max_peer_count: replicas }),
  "cluster/status": ({ regions }) => ({ is_initialized: regions.isBootstrapped }),
  config: ({ replicas }) => {
    return { "cluster-version": release, replication: { "max-replicas": replicas } };
  },
  "config/replicate": ({ replicas }) => ({ "max-replicas": replicas }),
  features: ({ features }) => features.status(),
  health: ({ members }) => {
    const { absent, all } = members();
    return all.map((each) => ({ ...memberPage(each), health: !absent.has(each.name) }));
  },
  leader: ({ members }) => leaderPage(members()),
  members: ({ clusterId, members }) => {
    const now = members();
    const leader = leaderPage(now);
    const header = { cluster_id: clusterId };
    return { header, members: now.all.map(memberPage), leader, etcd_leader: leader };
  },
  "min-resolved-ts": ({ resolved }) => resolved.page(),
  "min-resolved-ts/{}": ({ resolved }, id) => {
    return { min_resolved_ts: resolved.of(Number(id)), is_real_time: true };
  },
  operators: () => [],
  ping: () => ({}),
  [`scheduler-config/${evictLeader}/list`]: ({ stores }) => {
    const ranges = stores.evicted().map((id) => [`${id}`, [{ "start-key": "", "end-key": "" }]]);
    return ranges.length === 0 ? undefined : { "store-id-ranges": Object.fromEntries(ranges) };
  },
  schedulers: ({ stores }) => (stores.evicted().length === 0 ? [] : [evictLeader]),
  // A Sampan extension.
  sites: siteStatuses,
  status: () => ({ version: `v${release}` }),
  "store/{}": (deps, id) => {
    const store = deps.stores.all().find((each) => `${each.id}` === id);
    return store === undefined ? undefined : storePage(deps, store);
  },
  stores: (deps) => {
    const all = deps.stores.all().filter(({ id }) => !deps.stores.hasLeft(id));
    return { count: all.length, stores: all.map((store) => storePage(deps, store)) };
  },
  version: () => ({ version: `v${release}` }),
};

const routes = { ...ruleRoutes, ...groupRoutes, ...labelRoutes, ...regionRoutes };

/** An HTTP API request, received by this member or forwarded by another. */
export interface HttpApiRequest {
  readonly method: string;
  readonly path: string;
  /** The JSON body, if there is one. */
  readonly body?: string;
}

export interface HttpApiResponse {
  /** The HTTP status code. */
  readonly status: number;
  /** JSON. */
  readonly body: string;
}

export async function handleHttpApi(
  deps: HttpApiDeps,
  question: HttpApiRequest,
): Promise<HttpApiResponse> {
  const reply = await callRoute(routes, deps, question);
  if (reply !== null) {
    const [status, value] = reply;
    return status === 200
      ? { status, body: JSON.stringify(value) }
      : errorResponse(status, `${value}`);
  }
  if (question.method !== "GET" && question.method !== "HEAD")
    return await handleCommand(deps, question);
  const body = pageAt(deps, question.path);
  return body === null ? errorResponse(404, "no such API endpoint") : { status: 200, body };
}

export function errorResponse(status: number, error: string): HttpApiResponse {
  return { status, body: JSON.stringify({ error }) };
}

/** The response to a successful command. */
export function okResponse(text: string): HttpApiResponse {
  return { status: 200, body: JSON.stringify(text) };
}

/** Returns the JSON body, or null if there is no such endpoint or object. */
function pageAt(deps: HttpApiDeps, path: string): string | null {
  if (!path.startsWith(prefix)) return null;
  const rest = path.slice(prefix.length).replace(/\/$/, "");
  const [, parent = "", name = ""] = /^(.+)\/([^/]+)$/.exec(rest) ?? [];
  const page = Object.hasOwn(pages, rest) ? pages[rest] : pages[`${parent}/{}`];
  const value = page?.(deps, name);
  return value === undefined ? null : renderJson(value);
}

/** Handles pd-ctl's `store delete`, `store cancel-delete` and `scheduler` commands. */
async function handleCommand(
  { stores }: Pick<HttpApiDeps, "stores">,
  { body = "", method, path }: HttpApiRequest,
): Promise<HttpApiResponse> {
  const eviction = parseEvictionRequest(method, path.replace(prefix, ""), body);
  if (eviction !== null) return await handleEviction(stores, eviction);
  const [, id, rest] = /^\/pd\/api\/v1\/store\/(\d+)(\/state\?state=Up)?$/.exec(path) ?? [];
  const isLeaving = method === "DELETE" && rest === undefined;
  if (id === undefined || (!isLeaving && (method !== "POST" || rest === undefined))) {
    return errorResponse(405, "this API endpoint is read-only");
  }
  if (!(await stores.setLeaving(BigInt(id), isLeaving))) {
    return errorResponse(404, `store ${id} not found`);
  }
  return okResponse(isLeaving ? "The store is set as Offline." : "The store's state is updated.");
}

async function handleEviction(stores: Stores, eviction: EvictionRequest): Promise<HttpApiResponse> {
  if (eviction.type === "malformed") return errorResponse(400, eviction.reason);
  if (eviction.type === "evict") {
    if (await stores.setEvicted(eviction.store, true))
      return okResponse("The store's leaders are evicted.");
    return errorResponse(404, `store ${eviction.store} not found`);
  }
  const ended = stores.evicted().filter((id) => eviction.store === null || id === eviction.store);
  if (ended.length === 0) return errorResponse(404, "scheduler not found");
  for (const id of ended) await stores.setEvicted(id, false);
  return okResponse("The eviction has ended.");
}

function renderJson(value: HttpApiValue): string {
  if (typeof value === "bigint") return `${value}`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (isList(value)) return `[${value.map(renderJson).join(",")}]`;
  const fields = Object.entries(value);
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${renderJson(field)}`).join(",")}}`;
}

function isList(value: object): value is readonly HttpApiValue[] {
  return Array.isArray(value);
}

function leaderPage({ leader }: PdMembers): HttpApiValue {
  return leader === null ? null : memberPage(leader);
}

function memberPage({ name, memberId, clientUrls, peerUrls }: Draft<Member>) {
  return {
    name: name ?? "",
    member_id: memberId ?? 0n,
    peer_urls: peerUrls ?? [],
    client_urls: clientUrls ?? [],
    binary_version: `v${release}`,
  };
}

function storePage(deps: HttpApiDeps, store: StoreMessage): HttpApiValue {
  const { regions } = deps;
  const own = regions
    .scan(Buffer.alloc(0), null, null)
    .filter(({ peers }) => peers.some(({ storeId }) => BigInt(storeId) === store.id));
  const leaders = own.filter(
    (region) => BigInt(regions.leaderOf(region)?.storeId ?? 0) === store.id,
  );
  // A Sampan extension: after a PD restart, the store may also lead these unreported regions.
  const unreported = own.filter((region) => regions.reportedRegion(region) === null).length;
  const liveness = livenessOf(deps, store);
  const isLeaving = store.state === metapb.StoreState.offline;
  return {
    store: {
      id: store.id,
      address: store.address ?? "",
      labels: (store.labels ?? []).map(({ key = "", value = "" }) => ({ key, value })),
      version: store.version ?? "",
      peer_address: store.peerAddress ?? "",
      status_address: store.statusAddress ?? "",
      node_state: store.nodeState ?? metapb.NodeState.serving,
      state_name: isLeaving ? "Offline" : liveness,
    },
    status: {
      leader_count: leaders.length,
      region_count: own.length,
      ...(unreported > 0 && { unreported_region_count: unreported }),
      // A Sampan extension: "Offline" does not show whether the store is reachable.
      ...(isLeaving && { liveness }),
    },
  };
}

/** With one replica, heartbeats are not required and the store is always "Up". */
function livenessOf(
  { replicas, scheduler, storeDownMs }: HttpApiDeps,
  store: StoreMessage,
): string {
  const silence = replicas === 1 ? 0 : scheduler.silenceMs(Number(store.id));
  if (silence >= storeDownMs) return "Down";
  return silence >= silentMs ? "Disconnected" : "Up";
}
