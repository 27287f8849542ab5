// A registry's metadata store, embedded or shared, together with its local data directory.

import type { Env, Result } from "@sampan/env";
import type { ClusterHealth } from "@sampan/kv/client";
import type { PostgresStore } from "@sampan/kv/postgres";
import type { LongSnapshots, Store } from "@sampan/kv/txn";
import type { Config } from "../config/config.ts";
import type { DataDirectory, DataDirectoryOptions } from "../data-directory/data-directory.ts";
import { openLocalStore } from "./local-store.ts";

export interface Records {
  readonly directory: DataDirectory;
  readonly store: RecordStore;
  /** Identifies this registry among those that share the store. Stable across restarts. */
  readonly instance: string;
  /** Identifies the store that other registries may share. Null for the embedded store. */
  readonly sharedBy: string | null;
  /** Differs between a database and a copy of it, which have the same `sharedBy`. */
  readonly fingerprint?: string;
  /** Writes a consistent copy of the store to a new directory. Null for a shared store. */
  readonly checkpoint: ((directory: string) => Promise<void>) | null;
  /** Queries PD. Null unless the store is a cluster. */
  readonly clusterHealth: (() => Promise<ClusterHealth>) | null;
  /** Set only for PostgreSQL. */
  readonly database?: Pick<PostgresStore, "address" | "stats" | "timeline">;
  /** Returns rows for the debug page. */
  describe(): RecordRows;
  /** Waits for open transactions, then releases the directory. Idempotent. */
  close(): Promise<void>;
}

export interface RecordStore extends Store, LongSnapshots {
  /** Garbage-collects old MVCC versions until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
  stats(): RecordStats;
}

export interface RecordStats {
  readonly transactionsOpen: number;
  readonly snapshotsOpen: number;
  /** The number of commits that are waiting for the local disk. */
  readonly commitsPending: number;
  /** True if writes fail until the process is restarted. */
  readonly hasFailed: boolean;
}

export type RecordRows = readonly (readonly [name: string, value: string])[];

/** The error is one line for the operator. */
export async function openRecords(
  env: Env,
  options: {
    readonly data: DataDirectoryOptions;
    readonly config: Config;
    readonly signal?: AbortSignal;
  },
): Promise<Result<Records, string>> {
  const { data, config, signal } = options;
  if (config.store === null) return openLocalStore(env, { data, cacheBytes: config.cacheSize });
  // The clients are loaded on demand, to save memory and startup time with the other stores.
  if ("url" in config.store) {
    const { openPostgresRecords } = await import("./postgres-records.ts");
    return openPostgresRecords(env, { data, config, location: config.store, signal });
  }
  const { openClusterRecords } = await import("./cluster-records.ts");
  return openClusterRecords(env, { data, config, place: config.store, signal });
}
