// Opens the metadata store that a registry's settings name.

import { type Env, ok, type Result } from "@sampan/env";
import type { Config } from "../config/config.ts";
import { planMemory } from "../config/memory.ts";
import type { DataDirectoryOptions } from "../data-directory/data-directory.ts";
import { traceStore } from "../tracing/store.ts";
import { openLocalStore } from "./local-store.ts";
import { patientUntil } from "./patient-store.ts";
import type { Records } from "./records.ts";

interface OpenOptions {
  readonly data: DataDirectoryOptions;
  readonly config: Config;
  readonly signal?: AbortSignal;
  /** Until `stopRetrying`, each call waits for a shared store as the opening does. */
  readonly retriesCalls?: boolean;
}

export interface OpenRecords extends Records {
  /** Call it when the start is over. Clients and background loops retry for themselves. */
  stopRetrying(): void;
}

/** The error is one line for the operator. */
export async function openRecords(
  env: Env,
  options: OpenOptions,
): Promise<Result<OpenRecords, string>> {
  const opened = await openUntraced(env, options);
  if (!opened.ok) return opened;
  const { config, signal, retriesCalls = false } = options;
  const isDatabase = config.store !== null && "url" in config.store;
  let { store } = opened.value;
  const started = new AbortController();
  if (config.store !== null && retriesCalls) {
    const kind = isDatabase ? "database" : "cluster";
    store = patientUntil(env, store, started.signal, { kind, waitMs: config.storeWait, signal });
  }
  if (env.tracer !== undefined) {
    const shared = isDatabase ? "postgresql" : "tikv";
    store = traceStore(env.tracer, store, config.store === null ? "rocksdb" : shared);
  }
  return ok({ ...opened.value, store, stopRetrying: () => started.abort() });
}

async function openUntraced(env: Env, options: OpenOptions): Promise<Result<Records, string>> {
  const { data, config, signal } = options;
  if (config.store === null) {
    const { blockCacheBytes, memtableBytes } = planMemory(config);
    return openLocalStore(env, { data, cacheBytes: blockCacheBytes, memtableBytes });
  }
  // The clients are loaded on demand, to save memory and startup time with the other stores.
  if ("url" in config.store) {
    const { openPostgresRecords } = await import("./postgres-records.ts");
    return openPostgresRecords(env, { data, config, location: config.store, signal });
  }
  const { openClusterRecords } = await import("./cluster-records.ts");
  return openClusterRecords(env, { data, config, place: config.store, signal });
}
