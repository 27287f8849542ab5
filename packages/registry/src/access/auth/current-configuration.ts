// Caches the registry's configuration for a short time, because most requests need it. Concurrent
// requests share one read of the store; a failed read is not cached.

import { type Env, errorCode } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type Configuration,
  readConfiguration,
  strictConfiguration,
  withSnapshot,
} from "../../base/index.ts";
import { revalidateMs } from "./verification/credential-cache.ts";

export interface CurrentConfiguration {
  /** Returns a configuration that is at most `revalidateMs` old. Hot path. */
  get(): Configuration | Promise<Configuration>;
  /** Drops the cached value. Call it after this process changes the configuration. */
  revalidate(): void;
}

const damagedText =
  "the runtime settings are damaged, so the registry is read-only and private; run: sampan store check";

export function createCurrentConfiguration(
  env: Env,
  { store }: { readonly store: Store },
): CurrentConfiguration {
  let known: { readonly value: Configuration; readonly untilMs: number } | null = null;
  let reading: Promise<Configuration> | null = null;
  let changes = 0;

  function failClosed(error: unknown): Configuration {
    if (errorCode(error) !== "corrupt") throw error;
    if (known?.value !== strictConfiguration) env.log.error(damagedText);
    return strictConfiguration;
  }

  async function read(): Promise<Configuration> {
    const asOf = changes;
    const untilMs = env.clock.monotonic() + revalidateMs;
    const value = await withSnapshot(store, readConfiguration).catch(failClosed);
    if (asOf === changes) known = { value, untilMs };
    return value;
  }

  return {
    get() {
      if (known !== null && env.clock.monotonic() < known.untilMs) return known.value;
      if (reading !== null) return reading;
      const started = read().finally(() => {
        if (reading === started) reading = null;
      });
      reading = started;
      return started;
    },
    revalidate() {
      changes += 1;
      known = null;
      reading = null;
    },
  };
}
