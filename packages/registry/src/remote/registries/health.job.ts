// Pings all remote registries periodically, so that lists show their health. Every process runs the
// checks, and writes a result only if it has changed.

import type { Env } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { type Loop, loop, withSnapshot } from "../../base/index.ts";
import { pingRemote } from "./ping.ts";
import { loginBackoffOf } from "./refused-logins.ts";
import {
  listRemoteRegistries,
  noteRemoteHealth,
  type RemoteRegistry,
} from "./remote-registries.store.ts";
import { targetOf } from "./target.ts";

/** The same interval as in Harbor. */
const intervalMs = 5 * 60_000;
/** Concurrent pings, so that a few unresponsive registries do not delay the others. */
const askedTogetherMax = 8;

export function createRemoteHealth(env: Env, { store }: { readonly store: Store }): Loop {
  return loop({
    name: "health check of remote registries",
    effects: "none",
    everyMs: intervalMs,
    // The random delay spreads out the checks of processes that start together.
    delayMs: env.random.fraction() * intervalMs,
    run: (signal) => askAll(env, store, signal),
  });
}

/** Checks every registry once. */
export async function askAll(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const registries = await withSnapshot(store, (snapshot) => listRemoteRegistries(snapshot));
  // A failure for one registry must not keep the others from being checked.
  const failures: unknown[] = [];
  await forEachConcurrently(registries, askedTogetherMax, async (registry) => {
    if (signal.aborted) return;
    await askOne(env, { store, registry }, signal).catch((error: unknown) => failures.push(error));
  });
  if (failures.length > 0) throw failures[0];
}

/** Returns why the registry cannot be used, or null. */
export async function findFault(
  env: Env,
  { store, registry }: { readonly store: Store; readonly registry: RemoteRegistry },
  signal: AbortSignal,
): Promise<string | null> {
  const target = await targetOf(store, registry);
  const unreadable = "its stored password or client key cannot be decrypted; set it again";
  const loginBackoff = loginBackoffOf(env.clock, registry);
  return target === null ? unreadable : await pingRemote(env, { ...target, loginBackoff }, signal);
}

async function askOne(
  env: Env,
  { store, registry }: { readonly store: Store; readonly registry: RemoteRegistry },
  signal: AbortSignal,
): Promise<void> {
  const fault = await findFault(env, { store, registry }, signal);
  const isHealthy = fault === null;
  if (isHealthy === registry.isHealthy) return;
  env.log.info("the health of a remote registry changed", { registry: registry.name, fault });
  // If the write fails, the next round detects the change again.
  await noteRemoteHealth(store, registry, isHealthy);
}
