// Opens the embedded store in a simulated process, with garbage collection running. Some seeds wrap
// it in the strict store, which adds the failures that a cluster's clients can see.

import type { Env } from "@sampan/env";
import { type EmbeddedStore, openEmbeddedStore } from "@sampan/kv/embedded";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import { type Store, StoreError } from "@sampan/kv/txn";
import { createStrictStore, type StrictRates, strictStorm } from "@sampan/kv/txn/strict";
import { isDiskError } from "./faults/disk-errors.ts";

export interface StoreSettings {
  readonly retentionMs: number;
  /** Null if garbage collection is never forced. */
  readonly collectPauseMsMax: number | null;
  /** Null if clients use the store directly. */
  readonly strict: StrictRates | null;
}

/** The settings for the final check: no injected failures and almost no garbage collection. */
export const calmStore: StoreSettings = {
  retentionMs: 600_000,
  collectPauseMsMax: 600_000,
  strict: null,
};

export function drawStoreSettings({ random }: Env): StoreSettings {
  return {
    retentionMs: random.int(5_000),
    collectPauseMsMax: 200 + random.int(5_000),
    strict: random.int(3) === 0 ? strictStorm : null,
  };
}

export interface SimulatedStore {
  /** The store that clients use. */
  readonly api: Store;
  stop(): Promise<void>;
}

export async function openSimulatedStore(
  env: Env,
  engine: MemoryEngine,
  settings: StoreSettings,
): Promise<SimulatedStore> {
  const { retentionMs, collectPauseMsMax, strict } = settings;
  const store = await openEmbeddedStore(env, { engine }, { retentionMs, collectEveryMs: 5_000 });
  const stopping = new AbortController();
  const { signal } = stopping;
  const running = [store.run(signal)];
  if (collectPauseMsMax !== null) {
    running.push(collectNowAndThen(env, store, { pauseMsMax: collectPauseMsMax, signal }));
  }
  const api = strict === null ? store : createStrictStore(env, store, strict);
  return {
    api,
    stop: async () => {
      stopping.abort();
      await Promise.all(running);
      await api.close();
    },
  };
}

/** Forces garbage collection, because these runs make too little garbage to trigger it. */
async function collectNowAndThen(
  env: Env,
  store: EmbeddedStore,
  options: { readonly pauseMsMax: number; readonly signal: AbortSignal },
): Promise<void> {
  while (!options.signal.aborted) {
    const before = store.newestTimestamp();
    await env.clock.sleep(env.random.fraction() * options.pauseMsMax);
    if (options.signal.aborted || store.stats().hasFailed) continue;
    try {
      await store.gc(before);
    } catch (error) {
      // The machine's next restart recovers from a failed write or a closed store.
      const isClosed = error instanceof StoreError && error.code === "closed";
      if (!isClosed && !isDiskError(error)) throw error;
    }
  }
}
