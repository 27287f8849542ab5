// Reports the state of the metadata store to the management API.

import { statfs } from "node:fs/promises";
import type { KvReport, KvSource } from "@sampan/registry";
import type { Records } from "./records.ts";

export function createKvSource(records: Records): KvSource {
  const { clusterSources, database } = records;
  if (database !== undefined) return { read: async () => postgresReport(database) };
  return clusterSources?.kv ?? { read: () => embeddedReport(records) };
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
