// The public types of the PostgreSQL store.

import type { LongSnapshots, Store } from "../txn/txn.ts";

export interface PostgresOptions {
  /**
   * A libpq connection URL, `postgres://USER:PASSWORD@HOST:PORT/DATABASE?sslmode=…`, in which every
   * part is optional. It may list several hosts, of which the store uses the primary.
   * The extra parameter `schema` names the store's schema (default `sampan`).
   */
  readonly url: string;
  /** The environment variables, for `PGHOST`, `PGPASSWORD` and the like. The URL overrides them. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** Is asked at each login, so the password can be rotated. Unless null, it overrides the others. */
  readonly readPassword?: () => Promise<string | null>;
  /** Returns the CAs for `sslrootcert=system`, as PEM. The default is those that Node trusts. */
  readonly systemCas?: () => readonly string[];
  /** The limit of connections from this store. The default is 10. */
  readonly connectionsMax?: number;
  /** The time limit of a request, and of the wait for a connection. The default is 10 s. */
  readonly timeoutMs?: number;
}

/** Counts for this process only. */
export interface PostgresStoreStats {
  readonly transactionsOpen: number;
  readonly snapshotsOpen: number;
  readonly connectionsOpen: number;
}

export interface PostgresStore extends Store, LongSnapshots {
  /** A UUID that was created with the schema. A copy of the database has the same one. */
  readonly id: string;
  /**
   * Tells copies apart. It stays the same after a failover to a physical replica, and changes with
   * a dump and restore, `pg_upgrade` or `CREATE DATABASE … TEMPLATE`.
   */
  readonly fingerprint: string;
  /** The server's timeline when the store was opened, which every promotion raises. Null if hidden. */
  readonly timeline: number | null;
  /** `postgres://HOST:PORT/DATABASE?schema=NAME`, without credentials, for messages. */
  readonly address: string;
  /** Returns the server's wall clock, in milliseconds. */
  readClock(): Promise<number>;
  /** Runs MVCC garbage collection until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
  stats(): PostgresStoreStats;
}
