// Background garbage collection of MVCC versions below the GC safe point (TiKV's GC worker) and of
// expired raw values. Clients resolve the locks below a safe point before PD advances to it.
// Deletes are not synced: if a crash undoes them, the rows are garbage again.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { type ApiVersion, dataRange, type Timestamp } from "../core/index.ts";
import type { PlacementDriver } from "./placement.ts";
import { removeExpired } from "./raw/expired-rows.ts";
import type { RawRows } from "./raw/raw-rows.ts";
import type { KeyMode } from "./regions/region-guard.ts";
import { collectVersions, type LocalRows } from "./transactional/collect-versions.ts";

/** How often the store polls PD for the safe point. */
const safePointIntervalMs = 10_000;
/** Reads already hide expired values, so this interval only delays freeing disk space. */
const expiryIntervalMs = 3_600_000;
const pauseMs = 10;

export interface GarbageDeps extends LocalRows {
  readonly placement: PlacementDriver;
  readonly rows: RawRows;
  readonly apiVersion: ApiVersion;
  readonly mode: () => KeyMode;
  /**
   * If true, expired values are not removed: only the leader sees in time that a key was put again.
   */
  readonly isReplicated: boolean;
}

/** Runs until the signal is aborted. A round that fails is retried at the next interval. */
export async function collectGarbage(
  env: Env,
  parts: GarbageDeps,
  signal: AbortSignal,
): Promise<void> {
  const { apiVersion, isReplicated, mode } = parts;
  let collected: Timestamp = 0n;
  const versions = every(env, safePointIntervalMs, signal, async () => {
    if (apiVersion !== "v2" && mode() === "raw") return;
    const safePoint = await parts.placement.safePoint();
    if (safePoint <= collected) return;
    const all = dataRange(Buffer.alloc(0), null);
    const removed = await collectVersions({ ...parts, env, pauseMs }, all, { safePoint, signal });
    if (!signal.aborted) collected = safePoint;
    env.log.debug("old versions collected", { safePoint: `${safePoint}`, removed });
  });
  const mayExpire = apiVersion !== "v1" && !isReplicated;
  const removeOld = async () => {
    const removed = await removeExpired({ ...parts, clock: env.clock }, apiVersion, signal);
    if (removed > 0) env.log.debug("expired values removed", { removed });
  };
  await Promise.all([
    versions,
    mayExpire ? every(env, expiryIntervalMs, signal, removeOld) : undefined,
  ]);
}

async function every(
  env: Env,
  intervalMs: number,
  signal: AbortSignal,
  work: () => Promise<void>,
): Promise<void> {
  const run = () =>
    work().catch((error: unknown) => {
      if (signal.aborted) return;
      if (!(error instanceof IoError)) throw error;
      env.log.warn("garbage collection failed", { error: errorMessage(error) });
    });
  await runPeriodically(env.clock, { intervalMs, delayMs: intervalMs, run }, signal);
}
