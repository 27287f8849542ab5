// Advances the cluster's safe points without passing those of other services, through PD's current
// API or the one before PD 9.

import { type Env, IoError } from "@sampan/env";
import { physicalMs, type Timestamp } from "../../core/index.ts";
import { Backoffer } from "../routing/backoffer.ts";
import type { Timestamps } from "../txn/timestamps.ts";
import {
  readSavedSafePoint,
  type SafePointDeps,
  savedSafePointKey,
  wholeCluster,
} from "./safe-point.ts";

export interface Reached {
  /** At most the target. */
  readonly safePoint: Timestamp;
  /** Names the service that holds it below the target, if any. */
  readonly blocker: string;
}

export interface SafePointApi {
  /** Forbids reads below the target, or below the oldest safe point of another service. */
  advanceTxn(target: Timestamp): Promise<Reached>;
  /** Lets the stores delete the versions below a safe point that `advanceTxn` has reached. */
  advanceGc(safePoint: Timestamp): Promise<void>;
}

/** PD itself stops at barriers and service safe points. Before PD 9, the calls are unimplemented. */
export function createSafePointApi(env: Env, deps: SafePointDeps): SafePointApi {
  const { placement, retryTimeoutMs } = deps;
  const backoffer = () => new Backoffer(env, { forMs: retryTimeoutMs });
  const keyspaceScope = wholeCluster;
  return {
    async advanceTxn(target) {
      const answer = await placement.ask(backoffer(), ({ pd, header }, signal) =>
        pd.AdvanceTxnSafePoint({ header, keyspaceScope, target }, { signal }),
      );
      const { blockerDescription: blocker, newTxnSafePoint } = answer;
      return newTxnSafePoint < target
        ? { safePoint: newTxnSafePoint, blocker }
        : { safePoint: target, blocker: "" };
    },
    async advanceGc(target) {
      await placement.ask(backoffer(), async ({ pd, header }, signal) => {
        const { gcState } = await pd.GetGCState({ header, keyspaceScope }, { signal });
        // PD rejects a lower target, and another client may have been faster.
        if (gcState !== null && gcState.gcSafePoint >= target) return { header: null };
        return await pd.AdvanceGCSafePoint({ header, keyspaceScope, target }, { signal });
      });
    },
  };
}

/** TiDB's service ID. PD creates it with the safe point 0, and it never expires. */
const tidbServiceId = "gc_worker";

/**
 * Before PD 9, the collector must respect the service safe points itself. PD's call returns only
 * their minimum, which stays 0 unless a client uses TiDB's service ID, so they are read from etcd.
 */
export function createLegacySafePointApi(
  env: Env,
  deps: SafePointDeps & { readonly timestamps: Timestamps },
): SafePointApi {
  const { placement, retryTimeoutMs } = deps;
  const backoffer = () => new Backoffer(env, { forMs: retryTimeoutMs });

  async function limit(target: Timestamp, saved: Timestamp | null): Promise<Reached> {
    const { kvs } = await placement.reach(backoffer(), ({ etcd, header }, signal) => {
      const folder = `/pd/${header.clusterId}/gc/safe_point/service`;
      // `0` is the character after `/`.
      const range = { key: Buffer.from(`${folder}/`), rangeEnd: Buffer.from(`${folder}0`) };
      return etcd.Range(range, { signal });
    });
    // Either clock may be wrong, so both must have passed an expiry.
    const pdMs = physicalMs(await deps.timestamps.next());
    const passedMs = Math.min(env.clock.now(), pdMs) - clockSkewMsMax;
    let reached: Reached = { safePoint: target, blocker: "" };
    for (const { id, safePoint, expiresMs } of kvs.map(parseService)) {
      // A TiDB that runs GC saves a safe point, and never one above its service safe point.
      const isUnused = id === tidbServiceId && (saved === null || safePoint < saved);
      if (isUnused || expiresMs < passedMs) continue;
      if (safePoint < reached.safePoint) reached = { safePoint, blocker: `service ${id}` };
    }
    return reached;
  }

  return {
    async advanceTxn(target) {
      const saved = await readSavedSafePoint(placement, backoffer());
      const reached = await limit(target, saved);
      if (reached.safePoint > (saved ?? 0n)) {
        const value = Buffer.from(reached.safePoint.toString());
        await placement.reach(backoffer(), ({ etcd }, signal) =>
          etcd.Put({ key: savedSafePointKey, value }, { signal }),
        );
      }
      return reached;
    },
    async advanceGc(target) {
      // PD may have accepted an older service safe point since `advanceTxn`.
      const { safePoint } = await limit(target, await readSavedSafePoint(placement, backoffer()));
      await placement.ask(backoffer(), ({ pd, header }, signal) =>
        pd.UpdateGCSafePoint({ header, safePoint }, { signal }),
      );
    },
  };
}

/** A service safe point counts for this long after it has expired. */
const clockSkewMsMax = 60_000;

/** Parses PD's JSON record with patterns, because `JSON.parse` would round the timestamp. */
function parseService({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }) {
  const path = Buffer.from(key).toString();
  const text = Buffer.from(value).toString();
  const safePoint = /"safe_point":\s*(\d+)/.exec(text)?.[1];
  const expiresS = /"expired_at":\s*(\d+)/.exec(text)?.[1];
  if (safePoint === undefined || expiresS === undefined) {
    throw new IoError("corrupt", `cannot read the service safe point ${path}: unknown format`);
  }
  const id = path.slice(path.indexOf("/service/") + "/service/".length);
  return { id, safePoint: BigInt(safePoint), expiresMs: Number(expiresS) * 1000 };
}
