// Background garbage collection of MVCC versions below the GC safe point (TiKV's GC worker) and of
// expired raw values.
// Deletes are not synced: if a crash undoes them, the rows are garbage again.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import {
  type ApiVersion,
  earliest,
  readInvertedTimestamp,
  type Timestamp,
  timestampBytes,
} from "../core/index.ts";
import type { Applier } from "./apply.ts";
import { never } from "./garbage-index.ts";
import type { PlacementDriver } from "./placement.ts";
import { collectVersions, type LocalRows } from "./transactional/collect-versions.ts";

/** How often the store polls PD for the safe point, and looks for expired values. */
const intervalMs = 10_000;
/**
 * The pause after removing expired values, as a multiple of the time that it took, and its limit.
 * Reads already hide these values, so the pause only delays freeing disk space.
 */
const expiryPauseShare = 10;
const expiryPauseMsMax = 3_600_000;
const pauseMs = 10;

export interface GarbageDeps extends LocalRows {
  readonly placement: Pick<PlacementDriver, "safePoint">;
  readonly applier: Pick<Applier, "expiry" | "versions">;
  readonly apiVersion: ApiVersion;
  /** Raw values that have expired by this Unix time may be deleted. */
  readonly deletableMs: () => number;
  readonly hasVersions: () => boolean;
  /** See gc-limit.ts. */
  readonly limitToLocks: (safePoint: Timestamp) => Promise<Timestamp>;
}

/** Runs until the signal is aborted. A round that fails is retried at the next interval. */
export async function collectGarbage(
  env: Env,
  deps: GarbageDeps,
  signal: AbortSignal,
): Promise<void> {
  const { apiVersion, engine } = deps;
  const { clock } = env;
  let collected: Timestamp = 0n;
  const removeVersions = async () => {
    if (!deps.hasVersions()) return;
    const allowed = await deps.placement.safePoint();
    if (allowed <= collected) return;
    const safePoint = await deps.limitToLocks(allowed);
    if (safePoint <= collected) return;
    const counts = await sweepVersions(env, deps, { safePoint, signal });
    if (!signal.aborted) collected = safePoint;
    env.log.debug("old versions collected", { safePoint: `${safePoint}`, ...counts });
  };
  let resumeMs = 0;
  const removeExpired = async () => {
    const began = clock.monotonic();
    if (began < resumeMs) return;
    const removed = await deps.applier.expiry.remove(engine, deps.deletableMs(), signal);
    const ended = clock.monotonic();
    resumeMs = ended + Math.min(expiryPauseMsMax, (ended - began) * expiryPauseShare);
    if (removed > 0) env.log.debug("expired values removed", { removed });
  };
  await Promise.all([
    repeat(env, signal, removeVersions),
    apiVersion === "v1" ? undefined : repeat(env, signal, removeExpired),
  ]);
}

/**
 * Collects the segments that have a version which the safe point has newly passed. Elsewhere, the
 * versions below the safe point all stay.
 */
async function sweepVersions(
  env: Env,
  deps: GarbageDeps,
  { safePoint, signal }: { readonly safePoint: Timestamp; readonly signal: AbortSignal },
): Promise<{ readonly examined: number; readonly removed: number }> {
  const counts = { examined: 0, removed: 0 };
  const { applier, engine } = deps;
  await applier.versions.sweep({ engine, now: safePoint, signal }, async (range, rowsMax) => {
    let due = never;
    let rest: Buffer | null = null;
    let rows = 0;
    /** The key at which the limit was reached. All its versions belong to this segment. */
    let lastKey: Buffer | null = null;
    const accept = (recordKey: Buffer): boolean => {
      const end = recordKey.length - timestampBytes;
      if (end <= 0) return true;
      rows += 1;
      if (rows >= rowsMax) {
        const key = recordKey.subarray(0, end);
        lastKey ??= Buffer.from(key);
        if (key.compare(lastKey) > 0) {
          rest = Buffer.from(key);
          return false;
        }
      }
      const commitTs = readInvertedTimestamp(recordKey, end);
      if (commitTs >= safePoint && commitTs < due) due = commitTs;
      return true;
    };
    const onRetained = (until: Timestamp): void => {
      due = earliest(due, until);
    };
    const options = { safePoint, signal, accept, onRetained };
    const removed = await collectVersions({ ...deps, env, pauseMs }, range, options);
    counts.examined += rows;
    counts.removed += removed;
    return { due: signal.aborted ? 0n : due, rest, isEmpty: rows <= removed };
  });
  return counts;
}

async function repeat(env: Env, signal: AbortSignal, work: () => Promise<void>): Promise<void> {
  const run = () =>
    work().catch((error: unknown) => {
      if (signal.aborted) return;
      if (!(error instanceof IoError)) throw error;
      env.log.warn("garbage collection failed", { error: errorMessage(error) });
    });
  await runPeriodically(env.clock, { intervalMs, delayMs: intervalMs, run }, signal);
}
