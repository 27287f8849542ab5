// PD calls for safe points and GC barriers, in both the current and the legacy API.

import type { Draft } from "../../proto/codec.ts";
import { ErrorType } from "../../proto/pdpb/header.ts";
import type { GCBarrierInfo, PD } from "../../proto/pdpb.ts";
import type { Handlers } from "../../rpc/handlers.ts";
import type { Barrier } from "../gc/barriers.ts";
import type { Collector } from "../gc/collector.ts";
import type { SafePoints } from "../gc/safe-points.ts";
import type { Headers } from "./header.ts";

/** The null keyspace ID. All keyspaces are garbage-collected together. */
const noKeyspace = 0xffff_ffff;
/** The service ID of the GC worker itself in the legacy service safe point API. */
export const collectorId = "gc_worker";
/** The TTL that clients send for "never expires". */
export const foreverSeconds = 2n ** 63n - 1n;
/** PD treats a TTL from this value up as infinite, because it overflows a Go duration. */
const foreverSecondsMin = foreverSeconds / 1_000_000_000n;

export interface GcDeps {
  readonly collector: Pick<Collector, "noteAdvance" | "noteBarrier">;
  readonly headers: Headers;
  readonly safePoints: SafePoints;
}

export function gcHandlers({ collector, headers, safePoints }: GcDeps) {
  const refused = (message: string) => headers.refused(ErrorType.unknown, message);
  const state = (excludeGcBarriers: boolean) => ({
    keyspaceScope: { keyspaceId: noKeyspace },
    txnSafePoint: safePoints.txn,
    gcSafePoint: safePoints.gc,
    gcBarriers: excludeGcBarriers ? [] : safePoints.barriers().map(toMessage),
  });

  return {
    GetGCState: headers.checked((request) => ({ gcState: state(request.excludeGcBarriers) })),
    GetAllKeyspacesGCStates: headers.checked((request) => ({
      gcStates: [state(request.excludeGcBarriers)],
    })),

    AdvanceTxnSafePoint: headers.checked(async ({ target }) => {
      await collector.noteAdvance(target);
      const { before, after, blocker } = await safePoints.advanceTxn(target);
      if (target < before)
        return refused(`cannot move the txn safe point from ${before} to ${target}`);
      const blockerDescription = blocker === null ? "" : `barrier ${blocker.id}`;
      return { oldTxnSafePoint: before, newTxnSafePoint: after, blockerDescription };
    }),
    AdvanceGCSafePoint: headers.checked(async ({ target }) => {
      const { before, after } = await safePoints.advanceGc(target);
      if (after !== target)
        return refused(`cannot move the gc safe point from ${after} to ${target}`);
      return { oldGcSafePoint: before, newGcSafePoint: after };
    }),

    SetGCBarrier: headers.checked(async ({ barrierId, barrierTs, ttlSeconds }) => {
      if (isReserved(barrierId) || ttlSeconds <= 0n) return refused("invalid barrier");
      const barrier = newBarrier(barrierId, barrierTs, ttlSeconds);
      const outcome = await safePoints.setBarrier(barrier);
      if (outcome !== "set") return refused(`barrier ${barrierId} at ${barrierTs}: ${outcome}`);
      collector.noteBarrier(barrierId);
      return { newBarrierInfo: toMessage(barrier) };
    }),
    DeleteGCBarrier: headers.checked(async ({ barrierId }) => {
      if (isReserved(barrierId)) return refused("invalid barrier");
      const barrier = await safePoints.deleteBarrier(barrierId);
      return { deletedBarrierInfo: barrier === null ? null : toMessage(barrier) };
    }),

    // The legacy API. Its clients send a lower value, even 0, to read the current one.
    GetGCSafePoint: headers.checked(() => ({ safePoint: safePoints.gc })),
    UpdateGCSafePoint: headers.checked(async ({ safePoint }) => {
      await collector.noteAdvance(safePoint);
      return { newSafePoint: (await safePoints.advanceBoth(safePoint)).after };
    }),
    UpdateServiceGCSafePoint: headers.checked(async ({ serviceId, ttl, safePoint }) => {
      const id = Buffer.from(serviceId).toString();
      if (id === "") return refused("invalid service");
      if (id === collectorId) {
        await collector.noteAdvance(safePoint);
        await safePoints.advanceTxn(safePoint);
      } else if (ttl <= 0n) await safePoints.deleteBarrier(id);
      else if ((await safePoints.setBarrier(newBarrier(id, safePoint, ttl))) === "too-many") {
        return refused(`service ${id}: too-many`);
      }
      // If this is above the requested safe point, the service sees that its request came too late.
      const minSafePoint = safePoints.txn;
      return { serviceId: Buffer.from(collectorId), ttl: foreverSeconds, minSafePoint };
    }),
  } satisfies Handlers<typeof PD.methods>;
}

function newBarrier(id: string, timestamp: bigint, ttlSeconds: bigint): Barrier {
  const isForever = ttlSeconds >= foreverSecondsMin;
  return { id, timestamp, ttlMs: isForever ? Number.POSITIVE_INFINITY : Number(ttlSeconds) * 1000 };
}

function toMessage({ id, timestamp, ttlMs }: Barrier): Draft<GCBarrierInfo> {
  const ttlSeconds = Number.isFinite(ttlMs) ? BigInt(Math.ceil(ttlMs / 1000)) : foreverSeconds;
  return { barrierId: id, barrierTs: timestamp, ttlSeconds };
}

function isReserved(barrierId: string): boolean {
  return barrierId === "" || barrierId === collectorId;
}
