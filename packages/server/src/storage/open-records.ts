// Opens the metadata store that a registry's settings name.

import { type Env, ok, type Result } from "@sampan/env";
import type { Config } from "../config/config.ts";
import { planMemory } from "../config/memory.ts";
import type { DataDirectoryOptions } from "../data-directory/data-directory.ts";
import { traceStore } from "../tracing/store.ts";
import { openLocalStore } from "./local-store.ts";
import type { Records } from "./records.ts";

interface OpenOptions {
  readonly data: DataDirectoryOptions;
  readonly config: Config;
  readonly signal?: AbortSignal;
}

/** The error is one line for the operator. */
export async function openRecords(
  env: Env,
  options: OpenOptions,
): Promise<Result<Records, string>> {
  const opened = await openUntraced(env, options);
  if (!opened.ok || env.tracer === undefined) return opened;
  const { store } = options.config;
  const shared = store !== null && "url" in store ? "postgresql" : "tikv";
  const traced = traceStore(env.tracer, opened.value.store, store === null ? "rocksdb" : shared);
  return ok({ ...opened.value, store: traced });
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
