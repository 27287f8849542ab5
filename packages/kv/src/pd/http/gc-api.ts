// The endpoints of pd-ctl's `service-gc-safepoint` (PD's server/api/service_gc_safepoint.go).

import { restoreMarksOf } from "../../core/index.ts";
import type { ClusterTime } from "../../timestamps/cluster-time.ts";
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
  const collector = { id: collectorId, timestamp: safePoints.txn, expiresAtMs: null };
  const services = [collector, ...safePoints.barriers(time.passedMs())].map((each) => ({
    service_id: each.id,
    expired_at: each.expiresAtMs === null ? foreverSeconds : Math.ceil(each.expiresAtMs / 1_000),
    safe_point: each.timestamp,
  }));
  return {
    service_gc_safe_points: services,
    // No barrier is below the txn safe point.
    min_service_gc_safe_point: safePoints.txn,
    gc_safe_point: safePoints.gc,
  };
}

export const gcRoutes: RouteTable<GcApiDeps> = {
  "DELETE gc/safepoint/{}": async ({ safePoints }, { parameters: [id = ""] }) => {
    if (id === collectorId) return [400, `the safe point of ${id} cannot be deleted`];
    if (restoreMarksOf([id]).length > 0) {
      return [409, "this safe point marks an unfinished restore: run `sampan kv restore` again"];
    }
    await safePoints.deleteBarrier(id);
    return [200, "Delete service GC safepoint successfully."];
  },
};
