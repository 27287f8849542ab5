// A registry's metadata store, embedded or shared, together with its local data directory.

import type { HealthCheck } from "@sampan/env/health";
import type { PostgresStore } from "@sampan/kv/postgres";
import type { LongSnapshots, Store } from "@sampan/kv/txn";
import type { DataDirectory } from "../data-directory/data-directory.ts";
import type { ClusterSources } from "../kv/cluster-sources.ts";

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
  /** They query PD. Null unless the store is a cluster. */
  readonly clusterSources: ClusterSources | null;
  /** Set only for a cluster. */
  readonly clusterChecks?: readonly HealthCheck[];
  /** Set only for PostgreSQL. */
  readonly database?: Pick<PostgresStore, "address" | "readClock" | "stats" | "timeline">;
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
