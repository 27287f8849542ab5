// The endpoints of pd-ctl's `service-gc-safepoint` (PD's server/api/service_gc_safepoint.go), and those
// of `sampan kv gc`, which are Sampan extensions.

import { gcLifeTimeMsMin } from "../../core/collection.ts";
import { restoreMarksOf } from "../../core/index.ts";
import type { ClusterTime } from "../../timestamps/cluster-time.ts";
import type { Collector } from "../gc/collector.ts";
import type { SafePoints } from "../gc/safe-points.ts";
import { collectorId, foreverSeconds } from "../grpc/gc-handlers.ts";
import type { RouteTable } from "./route-table.ts";

export interface GcApiDeps {
  readonly safePoints: SafePoints;
  /** PD's time, in Unix milliseconds. */
  readonly time: ClusterTime;
}

/** The response of `GET gc/safepoint`. As in PD, the txn safe point is listed as a service. */
export function safePointsPage({ time, safePoints }: GcApiDeps) {
  const collector = { id: collectorId, timestamp: safePoints.txn, ttlMs: Number.POSITIVE_INFINITY };
  const services = [collector, ...safePoints.barriers()].map((each) => ({
    service_id: each.id,
    expired_at: Number.isFinite(each.ttlMs)
      ? Math.ceil((time.nowMs() + each.ttlMs) / 1_000)
      : foreverSeconds,
    safe_point: each.timestamp,
  }));
  return {
    service_gc_safe_points: services,
    // No barrier is below the txn safe point.
    min_service_gc_safe_point: safePoints.txn,
    gc_safe_point: safePoints.gc,
  };
}

export interface GcRouteDeps extends GcApiDeps {
  readonly collector: Collector;
}

/** By this age, a transaction of Sampan's client has set its service safe point (client/gc-holds.ts). */
const forcedKeepMsMin = 60_000;

export const gcRoutes: RouteTable<GcRouteDeps> = {
  "GET gc/status": ({ collector }) => [200, collector.status()],
  "POST gc/hand-over": async ({ collector }) => {
    await collector.noteRegistry();
    return [200, collector.status()];
  },
  "POST gc/run": async ({ collector }, { body }) => {
    const { force = false, keepMs = null, takeOver = false, ...unknown } = Object(body);
    const isValid =
      (keepMs === null || Number.isSafeInteger(keepMs)) &&
      [force, takeOver].every((flag) => typeof flag === "boolean");
    if (typeof body !== "object" || !isValid || Object.keys(unknown).length > 0) {
      return [
        400,
        'the body must be JSON such as {"keepMs":900000,"force":false,"takeOver":false}',
      ];
    }
    if (keepMs !== null && keepMs < (force ? forcedKeepMsMin : gcLifeTimeMsMin)) {
      const risk = "other programs' running transactions may fail";
      return [400, `--keep must be at least 10m, or 1m with --force, in which case ${risk}`];
    }
    const outcome = await collector.runNow({ force, keepMs, takeOver });
    return outcome.ok ? [200, outcome.value] : [409, outcome.error];
  },
  "DELETE gc/safepoint/{}": async ({ safePoints }, { parameters: [id = ""] }) => {
    if (id === collectorId) return [400, `the safe point of ${id} cannot be deleted`];
    if (restoreMarksOf([id]).length > 0) {
      return [409, "this safe point marks an unfinished restore: run `sampan kv restore` again"];
    }
    await safePoints.deleteBarrier(id);
    return [200, "Delete service GC safepoint successfully."];
  },
};
