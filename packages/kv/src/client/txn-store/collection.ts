// Drives MVCC garbage collection by advancing the cluster's safe points, which apply to all keys.
// First it forbids reads below the new safe point. Then it resolves older locks, whose outcome may
// be recorded only in old versions. Only then does it allow the stores to delete versions.
//
// Any number of clients may run this, as TiDB does. A client skips the round if another ran
// recently.

import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { composeTimestamp, physicalMs, type Timestamp } from "../../core/index.ts";
import type { ResponseHeader } from "../../proto/pdpb.ts";
import { snapshotAgeMsMax } from "../../txn/txn.ts";
import { keyAfter } from "../keys.ts";
import { Backoffer } from "../routing/backoffer.ts";
import { walkRegions } from "../routing/by-region.ts";
import type { Leader, Placement } from "../routing/placement.ts";
import { statusOf, unimplemented } from "../transport.ts";
import { failureOf } from "../txn/key-errors.ts";
import type { TransactionDeps } from "../txn/transaction.ts";
import { readSafePoint, wholeCluster } from "./safe-point.ts";

export interface CollectionDeps extends TransactionDeps {
  readonly placement: Placement;
}

/** The maximum snapshot age, plus a minute for clock skew and pauses. */
const retentionMs = snapshotAgeMsMax + 60_000;
const intervalMs = 60_000;
const locksMax = 1_024;

/** Runs garbage collection periodically until the signal is aborted. */
export async function runCollection(
  env: Env,
  deps: CollectionDeps,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    // Jitter, so that processes that started together do not duplicate the work.
    const pauseMs = intervalMs * (0.5 + env.random.fraction());
    if (!(await sleepUnlessAborted(env.clock, pauseMs, signal))) return;
    try {
      await collect(env, deps);
    } catch (error) {
      env.log.warn("garbage collection failed; it will be retried", { why: errorMessage(error) });
    }
  }
}

/** Runs one round. Returns the new GC safe point, or null if it was not advanced. */
export async function collect(env: Env, deps: CollectionDeps): Promise<Timestamp | null> {
  const nowMs = physicalMs(await deps.timestamps.next());
  const targetMs = nowMs - retentionMs;
  if (targetMs - physicalMs(await readSafePoint(env, deps)) < intervalMs) return null;
  const safePoint = await forbidReads(env, deps, composeTimestamp(targetMs, 0));
  if (!(await resolveLocks(env, deps, safePoint))) return null;
  await ask(
    env,
    deps,
    async ({ pd, header }, signal) => {
      const request = { header, keyspaceScope: wholeCluster, target: safePoint };
      return { header: (await pd.AdvanceGCSafePoint(request, { signal })).header };
    },
    async ({ pd, header }, signal) => {
      return { header: (await pd.UpdateGCSafePoint({ header, safePoint }, { signal })).header };
    },
  );
  return safePoint;
}

/** Advances the txn safe point and returns it. A barrier may hold it below the target. */
async function forbidReads(env: Env, deps: CollectionDeps, target: Timestamp): Promise<Timestamp> {
  const answer = await ask(
    env,
    deps,
    async ({ pd, header }, signal) => {
      const scope = { header, keyspaceScope: wholeCluster, target };
      const { header: answered, newTxnSafePoint } = await pd.AdvanceTxnSafePoint(scope, { signal });
      return { header: answered, safePoint: newTxnSafePoint };
    },
    async ({ pd, header }, signal) => {
      const service = { serviceId: Buffer.from("gc_worker"), ttl: 2n ** 63n - 1n };
      const request = { header, ...service, safePoint: target };
      const { header: answered, minSafePoint } = await pd.UpdateServiceGCSafePoint(request, {
        signal,
      });
      return { header: answered, safePoint: minSafePoint };
    },
  );
  return answer.safePoint < target ? answer.safePoint : target;
}

type PdCall<Response> = (leader: Leader, signal: AbortSignal) => Promise<Response>;

/** Calls `newer`, and falls back to `older` if PD does not implement it (before PD 9). */
async function ask<Response extends { readonly header: ResponseHeader | null }>(
  env: Env,
  { placement, retryTimeoutMs }: CollectionDeps,
  newer: PdCall<Response>,
  older: PdCall<Response>,
): Promise<Response> {
  const backoffer = new Backoffer(env, { forMs: retryTimeoutMs });
  try {
    return await placement.ask(backoffer, newer);
  } catch (error) {
    if (statusOf(error) !== unimplemented) throw error;
    return await placement.ask(backoffer, older);
  }
}

/** Resolves the locks below the safe point. Returns false if one belongs to a live transaction. */
async function resolveLocks(
  env: Env,
  { commands, locks, retryTimeoutMs }: CollectionDeps,
  safePoint: Timestamp,
): Promise<boolean> {
  let areSettled = true;
  const { cluster } = commands.scope;
  const space = commands.scope.space.ofAllKeyspaces();
  const backoffer = () => new Backoffer(env, { forMs: retryTimeoutMs });
  const walk = { range: space.all, reverse: false, backoffer };
  await walkRegions({ cluster, space }, walk, async ({ region, start, end }, until) => {
    const value = {
      maxVersion: safePoint,
      startKey: start,
      endKey: end ?? Buffer.alloc(0),
      limit: locksMax,
    };
    const answer = await cluster.command(space, region, { type: "scanLock", value }, until);
    if (answer === null) return "again";
    if (answer.error !== null) throw failureOf(answer.error);
    areSettled = (await locks.clearDead(answer.locks, until)) && areSettled;
    const last = answer.locks.at(-1);
    return last === undefined || answer.locks.length < locksMax
      ? "next-region"
      : keyAfter(last.key);
  });
  return areSettled;
}
