// The status of the P2P network and of the key-value store, which Harbor's API does not have.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const integer = { type: "integer" } as const;
const boolean = { type: "boolean" } as const;

/** Bytes that agents report having received. Blobs of up to 256 KiB are not counted. */
const trafficSchema = {
  type: "object",
  required: ["from_peers", "from_supernode", "from_source"],
  properties: {
    from_peers: integer,
    from_supernode: integer,
    /** Read by the agents directly from the origin registry. */
    from_source: integer,
  },
} as const;
export type ApiP2pTraffic = XStatic<typeof trafficSchema>;

const swarmCaSchema = {
  type: "object",
  required: ["id", "stage", "waiting_for"],
  properties: {
    /** The fingerprint of the newest CA. */
    id: text,
    creation_time: time,
    /** The old CA issues certificates while the new one is `announced`, and is accepted until `done`. */
    stage: { type: "string", enum: ["announced", "active", "done"] },
    old_id: text,
    waiting_for: { type: "array", items: text },
  },
} as const;
export type ApiSwarmCa = XStatic<typeof swarmCaSchema>;

const supernodeSchema = {
  type: "object",
  required: [
    "id",
    "address",
    "start_time",
    "other_supernodes",
    "connected_nodes",
    "disconnected_nodes",
    "blobs",
    "active_downloads",
    "cache_bytes",
    "cache_limit_bytes",
    "received_bytes",
  ],
  properties: {
    id: text,
    /** The `host:port` that agents join. */
    address: text,
    start_time: time,
    other_supernodes: { type: "array", items: text },
    connected_nodes: integer,
    disconnected_nodes: integer,
    /** The number of open swarms. */
    blobs: integer,
    /** Counts each pair of a blob and a node that is receiving it. */
    active_downloads: integer,
    cache_bytes: integer,
    cache_limit_bytes: integer,
    version: text,
    /** True if the disk leaves the cache no room for layers. */
    cache_full: boolean,
    ca_expiry_time: time,
    ca: swarmCaSchema,
    unreachable_supernodes: { type: "array", items: text },
    /** Private hosts that nodes have asked for, and that no setting lists. */
    unlisted_sources: { type: "array", items: text },
    /** True only for a supernode of 0.6.0 that reads every private host. */
    allows_unlisted_sources: boolean,
    /** Since `start_time`. */
    received_bytes: trafficSchema,
    /** What origins have sent since then, to it and to its agents. */
    origin_bytes: integer,
  },
} as const;
export type ApiSupernode = XStatic<typeof supernodeSchema>;

const supernodeStateSchema = {
  type: "object",
  required: ["state"],
  properties: {
    /** Its entry in `supernodeUrls`. Absent for the supernode in the registry's process. */
    url: text,
    /** `refused` means a wrong token. */
    state: { type: "string", enum: ["up", "down", "refused"] },
    error: text,
    /** Present if the state is `up`. */
    status: supernodeSchema,
  },
} as const;
export type ApiSupernodeState = XStatic<typeof supernodeStateSchema>;

const p2pTotalsSchema = {
  type: "object",
  required: [
    "connected_nodes",
    "disconnected_nodes",
    "blobs",
    "active_downloads",
    "received_bytes",
  ],
  properties: {
    connected_nodes: integer,
    disconnected_nodes: integer,
    blobs: integer,
    active_downloads: integer,
    received_bytes: trafficSchema,
    /** Absent unless every supernode that is up reports it. */
    origin_bytes: integer,
  },
} as const;
export type ApiP2pTotals = XStatic<typeof p2pTotalsSchema>;

export const p2pStatusSchema = {
  type: "object",
  properties: {
    /** Absent if this registry process runs no supernode. */
    supernode: supernodeSchema,
    supernodes: { type: "array", items: supernodeStateSchema },
    /** Covers the supernodes that are up, and counts a node or blob once. Absent if none is up. */
    totals: p2pTotalsSchema,
  },
} as const;
export type ApiP2pStatus = XStatic<typeof p2pStatusSchema>;

const nodeConditionSchema = {
  type: "object",
  properties: {
    version: text,
    cache_full: boolean,
    /** True if the node has recently read most layers from their registries. */
    bypassing: boolean,
    /** Compared with the supernode's clock. Negative if it is behind. */
    clock_ahead_seconds: { type: "integer" },
    /** Absent while the node is connected. */
    departure: { type: "string", enum: ["stopped", "lost", "evicted"] },
  },
} as const;

export const p2pNodeSchema = {
  type: "object",
  required: ["id", "name", "zone", "address", "connected", "last_seen", "received_bytes"],
  properties: {
    id: text,
    name: text,
    zone: text,
    address: text,
    connected: boolean,
    last_seen: time,
    /** Absent for a temporary peer. */
    condition: nodeConditionSchema,
    received_bytes: trafficSchema,
  },
} as const;
export type ApiP2pNode = XStatic<typeof p2pNodeSchema>;

/** One blob or file that nodes download or seed. */
export const p2pDownloadSchema = {
  type: "object",
  required: [
    "digest",
    "repository",
    "size",
    "start_time",
    "nodes",
    "downloading_nodes",
    "downloading_bytes",
    "source_failing",
    "received_bytes",
  ],
  properties: {
    /** For a file, this is `file:` and an ID. It is not a hash of the content. */
    digest: text,
    /** `registry/repository` of the latest request; empty for a file. */
    repository: text,
    /** The URL of a file, without its login and query. Absent for a blob. */
    url: text,
    size: integer,
    start_time: time,
    nodes: integer,
    downloading_nodes: integer,
    /** What the downloading nodes have received so far, together. */
    downloading_bytes: integer,
    /** True if the supernode lacks pieces and cannot read them from the origin. */
    source_failing: boolean,
    received_bytes: trafficSchema,
  },
} as const;
export type ApiP2pDownload = XStatic<typeof p2pDownloadSchema>;

/** What a supernode's preheat port returns for `GET /status`. */
export const supernodeReportSchema = {
  type: "object",
  required: ["supernode", "nodes", "downloads"],
  properties: {
    supernode: supernodeSchema,
    nodes: { type: "array", items: p2pNodeSchema },
    downloads: { type: "array", items: p2pDownloadSchema },
  },
} as const;
export type ApiSupernodeReport = XStatic<typeof supernodeReportSchema>;

const diskSchema = {
  type: "object",
  required: ["capacity", "available"],
  properties: { capacity: integer, available: integer },
} as const;
/** The size and free space of a filesystem, in bytes. */
export type ApiDisk = XStatic<typeof diskSchema>;

const pdMemberSchema = {
  type: "object",
  required: ["name", "urls", "leader", "reachable"],
  properties: {
    name: text,
    urls: { type: "array", items: text },
    leader: boolean,
    /** True if the member responded to this registry. */
    reachable: boolean,
  },
} as const;
export type ApiPdMember = XStatic<typeof pdMemberSchema>;

const kvClusterSchema = {
  type: "object",
  required: [
    "id",
    "members",
    "stores",
    "stores_up",
    "stores_disconnected",
    "regions",
    "regions_without_quorum",
    "regions_complete",
  ],
  properties: {
    /** A 64-bit number in decimal. */
    id: text,
    members: { type: "array", items: pdMemberSchema },
    stores: integer,
    stores_up: integer,
    stores_disconnected: integer,
    regions: integer,
    regions_without_quorum: integer,
    /** False if counting the regions stopped at its limit. */
    regions_complete: boolean,
  },
} as const;
export type ApiKvCluster = XStatic<typeof kvClusterSchema>;

const embeddedKvSchema = {
  type: "object",
  required: ["directory", "disk", "writable", "open_transactions", "pending_commits"],
  properties: {
    directory: text,
    disk: diskSchema,
    /** False after a failed disk write, until the registry is restarted. */
    writable: boolean,
    open_transactions: integer,
    pending_commits: integer,
  },
} as const;
export type ApiEmbeddedKv = XStatic<typeof embeddedKvSchema>;

/** The counts are those of the registry that responds. */
const postgresKvSchema = {
  type: "object",
  required: ["address", "open_connections", "open_transactions"],
  properties: { address: text, open_connections: integer, open_transactions: integer },
} as const;
export type ApiPostgresKv = XStatic<typeof postgresKvSchema>;

/** A server sets exactly one of the properties. */
export const kvStatusSchema = {
  type: "object",
  properties: { embedded: embeddedKvSchema, cluster: kvClusterSchema, postgres: postgresKvSchema },
} as const;
export type ApiKvStatus = XStatic<typeof kvStatusSchema>;

export const kvStoreSchema = {
  type: "object",
  required: ["id", "address", "version", "labels", "state", "regions", "leaders"],
  properties: {
    id: integer,
    address: text,
    version: text,
    /** Each is `key=value`. */
    labels: { type: "array", items: text },
    /** As in TiKV, `offline` means that the store is being removed. */
    state: { type: "string", enum: ["up", "disconnected", "offline", "tombstone"] },
    /** Absent for a standalone store. */
    last_heartbeat: time,
    regions: integer,
    leaders: integer,
    /** Absent until the store has reported it. */
    disk: diskSchema,
    /** Its `zone` label, or empty. */
    site: text,
    /** The size of its regions before compression. This and the next two need a PD of release 0.6.0. */
    bytes: integer,
    /** True if its leaders are evicted. */
    evicted: boolean,
    /** False if it sends no heartbeats, which `offline` does not show. */
    reachable: boolean,
  },
} as const;
export type ApiKvStore = XStatic<typeof kvStoreSchema>;
