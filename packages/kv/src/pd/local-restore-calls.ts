// What a store in PD's process asks about restores.

import { IoError } from "@sampan/env";
import { restoreMarksOf } from "../core/index.ts";
import { holdRenewalMs, type RestoreCalls } from "../timestamps/restore-calls.ts";
import type { TimestampOracle } from "../timestamps/timestamp-oracle.ts";
import type { SafePoints } from "./gc/safe-points.ts";
import { timestampAfter } from "./http/reset-timestamp.ts";

export function localRestoreCalls(
  oracle: TimestampOracle,
  safePoints: SafePoints,
): { readonly restores: RestoreCalls; unfinishedRestore(): Promise<string | null> } {
  return {
    unfinishedRestore: async () =>
      restoreMarksOf(safePoints.barriers().map(({ id }) => id))[0]?.backupId ?? null,
    restores: {
      async holdSafePoint(id, forMs, at) {
        const held = safePoints.barriers().find((barrier) => barrier.id === id);
        if (held && Number.isFinite(held.ttlMs) && held.ttlMs > forMs - holdRenewalMs)
          return held.timestamp;
        const barrier = { id, timestamp: at ?? safePoints.txn, ttlMs: forMs };
        const outcome = await safePoints.setBarrier(barrier);
        if (outcome !== "set")
          throw new IoError("busy", `cannot hold the GC safe point: ${outcome}`);
        return barrier.timestamp;
      },
      releaseSafePoint: async (id) => void (await safePoints.deleteBarrier(id)),
      timestampAfter: (timestamp) => timestampAfter(oracle, timestamp),
    },
  };
}
