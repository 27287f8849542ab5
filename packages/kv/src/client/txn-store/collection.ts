// Drives MVCC garbage collection by advancing the cluster's safe points, which apply to all keys.
// The steps are those of TiDB's GC worker. First it forbids reads below the new safe point. Then it
// resolves older locks, whose outcome may be recorded only in old versions, and waits until every
// client has noticed. Only then does it allow the stores to delete versions.
//
// Any number of clients may run this. Each also registers a service safe point for its own life
// time, so the longest one wins. A client skips the round if another ran recently. Once a TiDB has
// used the cluster, GC is left to it (tidb-collection.ts).

import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { collectorServiceId } from "../../core/collector-service.ts";
import { composeTimestamp, latest, physicalMs, type Timestamp } from "../../core/index.ts";
import { watchLeaps } from "../../txn/recent-leaps.ts";
import { snapshotAgeMsMax } from "../../txn/txn.ts";
import { Backoffer } from "../routing/backoffer.ts";
import { statusOf, unimplemented } from "../transport.ts";
import { type OldLocksDeps, resolveOldLocks } from "./old-locks.ts";
import { readSafePoint } from "./safe-point.ts";
import {
  createLegacySafePointApi,
  createSafePointApi,
  type SafePointApi,
} from "./safe-point-api.ts";
import { TidbCollection } from "./tidb-collection.ts";

export type CollectionDeps = OldLocksDeps;

export interface CollectionOptions {
  /**
   * How long old versions are retained, at least 11 minutes, which is the default. Null
   * leaves garbage collection to another program.
   */
  readonly gcLifeTimeMs?: number | null;
}

/** The maximum snapshot age, plus a minute for clock skew and pauses. */
const gcLifeTimeMsMin = snapshotAgeMsMax + 60_000;
const intervalMs = 60_000;
/** How long client-go trusts its cached safe point (GcStateCacheInterval). */
const clientCacheMs = 100_000;
/** The service safe point outlasts a round and a restart. */
const serviceTimeToLiveS = 900n;

/** Runs garbage collection periodically until the signal is aborted. */
export async function runCollection(
  env: Env,
  deps: CollectionDeps,
  { gcLifeTimeMs = gcLifeTimeMsMin, signal }: CollectionOptions & { readonly signal: AbortSignal },
): Promise<void> {
  const lifeTimeMs = Math.max(gcLifeTimeMs ?? 0, gcLifeTimeMsMin);
  const tidb = new TidbCollection(env, deps);
  const leaptMs = watchLeaps(env.clock, lifeTimeMs);
  while (!signal.aborted) {
    // Jitter, so that processes that started together do not duplicate the work.
    const pauseMs = intervalMs * (0.5 + env.random.fraction());
    if (!(await sleepUnlessAborted(env.clock, pauseMs, signal))) return;
    try {
      const nowMs = physicalMs(await deps.timestamps.next());
      const targetMs = Math.max(0, nowMs - leaptMs(nowMs) - lifeTimeMs);
      const target = composeTimestamp(targetMs, 0);
      const current = await readSafePoint(env, deps);
      // PD ignores a service safe point below the current one.
      await retain(env, deps, { lifeTimeMs, safePoint: latest(target, current) });
      if (gcLifeTimeMs === null || (await tidb.check())) continue;
      if (targetMs - physicalMs(current) >= intervalMs)
        await collect(env, deps, { target, signal });
    } catch (error) {
      env.log.warn("garbage collection failed; it will be retried", { why: errorMessage(error) });
    }
  }
}

/** Stops other collectors at the safe point. Clients with the same life time share a service ID. */
async function retain(
  env: Env,
  { placement, retryTimeoutMs }: CollectionDeps,
  { lifeTimeMs, safePoint }: { readonly lifeTimeMs: number; readonly safePoint: Timestamp },
): Promise<void> {
  const serviceId = Buffer.from(collectorServiceId(lifeTimeMs));
  const service = { serviceId, ttl: serviceTimeToLiveS, safePoint };
  await placement.ask(new Backoffer(env, { forMs: retryTimeoutMs }), ({ pd, header }, signal) =>
    pd.UpdateServiceGCSafePoint({ header, ...service }, { signal }),
  );
}

async function collect(
  env: Env,
  deps: CollectionDeps,
  { target, signal }: { readonly target: Timestamp; readonly signal: AbortSignal },
): Promise<void> {
  let safePoints: SafePointApi = createSafePointApi(env, deps);
  const { safePoint, blocker } = await safePoints.advanceTxn(target).catch((error: unknown) => {
    if (statusOf(error) !== unimplemented) throw error;
    safePoints = createLegacySafePointApi(env, deps);
    return safePoints.advanceTxn(target);
  });
  if (physicalMs(target) - physicalMs(safePoint) > gcLifeTimeMsMin) {
    env.log.info("garbage collection is held back by another service", { blocker });
  }
  if (!(await resolveOldLocks(env, deps, safePoint))) return;
  if (await sleepUnlessAborted(env.clock, clientCacheMs, signal)) {
    await safePoints.advanceGc(safePoint);
  }
}
