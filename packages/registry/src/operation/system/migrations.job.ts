// Runs the deferred migrations once the rolling upgrade is over.

import { type Env, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  isReadOnly,
  type Loop,
  longRounds,
  loop,
  type Next,
  withSnapshot,
} from "../../base/index.ts";
import { registryVersion } from "../../content/index.ts";
import { deferredMigrations } from "../migrations/list.store.ts";
import { pendingMigrations, runMigrations } from "../migrations/migration.store.ts";
import { allHaveVersion } from "./versions.ts";

/** A registry of the previous release that has stopped may be only restarting. */
const upgradedMsMin = 10 * 60_000;

export function createMigrationLoop(env: Env, store: Store): Loop {
  const ended = { waitMs: Number.POSITIVE_INFINITY };
  /** The monotonic time since which every round has found all registries upgraded. */
  let upgradedMs: number | null = null;

  async function run(signal: AbortSignal): Promise<Next> {
    const pending = await withSnapshot(store, (it) => pendingMigrations(it, deferredMigrations));
    if (pending.length === 0) return ended;
    const isUpgraded = await allHaveVersion(env, store, registryVersion, signal);
    const nowMs = env.clock.monotonic();
    upgradedMs = isUpgraded ? (upgradedMs ?? nowMs) : null;
    if (nowMs - (upgradedMs ?? nowMs) < upgradedMsMin || (await isReadOnly(store))) return {};
    const ran = await runMigrations(env, store, pending, signal);
    if (!ran.ok) throw new IoError("busy", `the commit of a migration was ${ran.error.code}`);
    return ended;
  }

  return loop({ name: "migration", effects: "none", everyMs: 60_000, ...longRounds, run });
}
