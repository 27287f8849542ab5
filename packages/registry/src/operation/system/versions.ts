// Tells which releases run on the store. A rolling upgrade works only from the previous one.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { ignoreUnreadable, isInstalled, withSnapshot } from "../../base/index.ts";
import { type CounterRecord, listRunning, rollCall } from "../../content/index.ts";
import { isUsedBy050 } from "./last-release.store.ts";

/** Returns true if every running registry has at least this `registryVersion`. It may wait for answers. */
export async function allHaveVersion(
  env: Env,
  store: Store,
  version: number,
  signal?: AbortSignal,
): Promise<boolean> {
  const isOlder = (record: CounterRecord) => (record.version ?? 0) < version;
  return (await rollCall(env, store, isOlder, signal)).length === 0;
}

/**
 * Fails, with one line for the operator, if a registry of 0.5.0 or earlier runs on the store. `instance` is
 * the one that starts, so its record is from an earlier run.
 */
export async function refuseOldRegistries(
  env: Env,
  store: Store,
  { instance, signal }: { readonly instance: string; readonly signal?: AbortSignal },
): Promise<Result<null, string>> {
  const installed = await isInstalled(store);
  if (!installed.ok || !installed.value) return ok(null);
  const has050 = await withSnapshot(store, (reader) => isUsedBy050(reader, env.clock.now()));
  const isOld = (record: CounterRecord) =>
    record.instance !== instance &&
    record.version === undefined &&
    (has050 || record.format === undefined);
  const running = await listRunning(env, store, isOld, signal).catch(ignoreUnreadable);
  if (!running?.length) return ok(null);
  return err(
    "a registry of release 0.5.0 or earlier is running on this store, and a rolling upgrade works " +
      "only from 0.6.0; stop all registries, then start this release",
  );
}
