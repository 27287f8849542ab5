// Reports the state of the metadata store to the management API.

import { statfs } from "node:fs/promises";
import type { ClusterHealth, StoreHealth } from "@sampan/kv/client";
import type { KvReport, KvSource } from "@sampan/registry";
import type { ApiKvStore } from "@sampan/registry/schema";
import type { Records } from "./records.ts";

export function createKvSource(records: Records): KvSource {
  const { clusterHealth, database } = records;
  if (database !== undefined) return { read: async () => postgresReport(database) };
  if (clusterHealth === null) return { read: () => embeddedReport(records) };
  return { read: async () => clusterReport(await clusterHealth()) };
}

async function embeddedReport({ directory, store }: Records): Promise<KvReport> {
  const disk = await statfs(directory.kv);
  const stats = store.stats();
  const embedded = {
    directory: directory.kv,
    disk: { capacity: disk.blocks * disk.bsize, available: disk.bavail * disk.bsize },
    writable: !stats.hasFailed,
    open_transactions: stats.transactionsOpen,
    pending_commits: stats.commitsPending,
  };
  return { status: { embedded }, stores: [] };
}

function postgresReport(database: NonNullable<Records["database"]>): KvReport {
  const stats = database.stats();
  const postgres = {
    address: database.address,
    open_connections: stats.connectionsOpen,
    open_transactions: stats.transactionsOpen,
  };
  return { status: { postgres }, stores: [] };
}

function clusterReport({ clusterId, members, regions, stores }: ClusterHealth): KvReport {
  const cluster = {
    id: String(clusterId),
    members: members.map(({ name, urls, isLeader, isReachable }) => ({
      name,
      urls: [...urls],
      leader: isLeader,
      reachable: isReachable,
    })),
    stores: stores.length,
    stores_up: stores.filter(({ state }) => state === "up").length,
    stores_disconnected: stores.filter(({ state }) => state === "disconnected").length,
    regions: regions.count,
    regions_without_quorum: regions.withoutQuorum,
    regions_complete: regions.isComplete,
  };
  return { status: { cluster }, stores: stores.map(apiStore) };
}

function apiStore(store: StoreHealth): ApiKvStore {
  const { address, version, state, regions, leaders, lastHeartbeatMs, disk } = store;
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
  };
}
