// Endpoints that Harbor does not have: P2P nodes and downloads, and the key-value store's health.

import {
  type ApiReply,
  type ApiRequest,
  comparatorOf,
  type Filtered,
  failed,
  type ListReply,
  matcherOf,
  type PageQuery,
  pagedReply,
  pageOf,
  pageQuery,
  parseFilter,
  reply,
  route,
  type SortFields,
} from "../../access/index.ts";
import {
  type ApiKvStore,
  type ApiP2pDownload,
  type ApiP2pNode,
  arrayOf,
  kvStatusSchema,
  kvStoreSchema,
  p2pDownloadSchema,
  p2pNodeSchema,
  p2pStatusSchema,
} from "../../base/index.ts";
import type { P2pNetwork } from "./p2p-network.core.ts";
import type { ReadReport } from "./report-cache.ts";
import type { KvReport } from "./sources.ts";

export interface InfrastructureDeps {
  readonly readP2p: () => Promise<P2pNetwork>;
  readonly readKv: ReadReport<KvReport>;
}

type ListRequest = ApiRequest<unknown, PageQuery>;

/** Only administrators have this permission; it cannot be granted to robots. */
const access = { system: "configuration:read" } as const;
const query = { type: "object", required: ["page", "page_size"], properties: pageQuery } as const;

export const infrastructureRoutes = [
  route({
    operation: "sampanGetP2pStatus",
    method: "GET",
    path: "/api/v2.0/system/p2p",
    access,
    schema: { reply: p2pStatusSchema },
    handle: async (_context, _request, { readP2p }: InfrastructureDeps) =>
      reply(200, (await readP2p()).status),
  }),
  route({
    operation: "sampanListP2pNodes",
    method: "GET",
    path: "/api/v2.0/system/p2p/nodes",
    access,
    schema: { query, reply: arrayOf(p2pNodeSchema) },
    handle: async (_context, request, { readP2p }: InfrastructureDeps) =>
      listReply(request, (await readP2p()).nodes, nodeList),
  }),
  route({
    operation: "sampanListP2pDownloads",
    method: "GET",
    path: "/api/v2.0/system/p2p/downloads",
    access,
    schema: { query, reply: arrayOf(p2pDownloadSchema) },
    handle: async (_context, request, { readP2p }: InfrastructureDeps) =>
      listReply(request, (await readP2p()).downloads, downloadList),
  }),
  route({
    operation: "sampanGetKvStatus",
    method: "GET",
    path: "/api/v2.0/system/kv",
    access,
    schema: { reply: kvStatusSchema },
    async handle(_context, _request, { readKv }: InfrastructureDeps) {
      const report = await readKv();
      return report.ok ? reply(200, report.value.status) : kvFailed(report.error);
    },
  }),
  route({
    operation: "sampanListKvStores",
    method: "GET",
    path: "/api/v2.0/system/kv/stores",
    access,
    schema: { query, reply: arrayOf(kvStoreSchema) },
    async handle(_context, request, { readKv }: InfrastructureDeps) {
      const report = await readKv();
      if (!report.ok) return kvFailed(report.error);
      return listReply(request, report.value.stores, storeList);
    },
  }),
];

interface ListRules<Item> {
  /** The fields that `q` may name. */
  readonly filters: Readonly<Record<string, (item: Item) => Filtered[string]>>;
  readonly sorts: SortFields<Item>;
  /** The default order, which also breaks ties. */
  readonly order: string;
}

const nodeList: ListRules<ApiP2pNode> = {
  filters: {
    name: (node) => node.name,
    zone: (node) => node.zone,
    connected: (node) => node.connected,
  },
  sorts: {
    id: (node) => node.id,
    name: (node) => node.name,
    zone: (node) => node.zone,
    connected: (node) => Number(node.connected),
    last_seen: (node) => node.last_seen,
  },
  order: "-connected,name,id",
};

const downloadList: ListRules<ApiP2pDownload> = {
  filters: {
    repository: (download) => download.repository,
    source: (download) => download.url ?? download.repository,
    digest: (download) => download.digest,
  },
  sorts: {
    digest: (download) => download.digest,
    repository: (download) => download.repository,
    source: (download) => download.url ?? download.repository,
    size: (download) => download.size,
    nodes: (download) => download.nodes,
    active: (download) => Number(download.downloading_nodes > 0),
    start_time: (download) => download.start_time,
  },
  order: "-active,-start_time,digest",
};

const storeList: ListRules<ApiKvStore> = {
  filters: {
    address: (store) => store.address,
    state: (store) => store.state,
    site: (store) => store.site ?? "",
  },
  sorts: {
    id: (store) => store.id,
    site: (store) => store.site ?? "",
    bytes: (store) => store.bytes ?? 0,
    state: (store) => store.state,
    regions: (store) => store.regions,
    leaders: (store) => store.leaders,
  },
  order: "id",
};

function listReply<Item extends object>(
  { query, url }: ListRequest,
  items: readonly Item[],
  { filters, sorts, order }: ListRules<Item>,
): ListReply<Item> {
  const conditions = parseFilter(query.q, Object.keys(filters));
  if (!conditions.ok) return failed("bad-request", conditions.error);
  const isMatch = matcherOf(conditions.value);
  const fields = Object.entries(filters);
  const requested = comparatorOf(query.sort, sorts);
  const usual = comparatorOf(order, sorts);
  const found = items
    .filter((item) => isMatch(Object.fromEntries(fields.map(([name, of]) => [name, of(item)]))))
    .sort((a, b) => requested(a, b) || usual(a, b));
  return pagedReply(url, query, { total: found.length, body: pageOf(found, query) });
}

function kvFailed(reason: string): ApiReply {
  return failed("unavailable", `cannot read the status of the key-value store: ${reason}`);
}
