// Checks and prepares the cluster that a backup is restored into.

import { type Env, IoError, withAnySignal } from "@sampan/env";
import { isRefusal } from "../client/refusals.ts";
import { readRestoreMarks } from "../client/restore-marks.ts";
import { Backoffer } from "../client/routing/backoffer.ts";
import { statusOf, unimplemented } from "../client/transport.ts";
import { wholeCluster } from "../client/txn-store/safe-point.ts";
import { barrierIdOf, type RestoreMark, restoreSource } from "../core/index.ts";
import { Tikv } from "../proto/tikvpb.ts";
import { type ClusterAccess, listStores } from "./cluster-access.ts";
import { findRawFamilies, supportsTtl } from "./raw-rows.ts";
import type { RestorePlan } from "./restore-plan.ts";
import { hasTransactionalRows } from "./transactional-rows.ts";

/** The TTL with which a barrier never expires. */
const foreverSeconds = 2n ** 63n - 1n;
const notifyMsMax = 5_000;

export function refuse(why: string): IoError {
  return new IoError("refused", `cannot restore into this cluster: ${why}`);
}

/** Returns how many records an earlier run has written, or null if no restore has begun. */
export async function readProgress(
  env: Env,
  access: ClusterAccess,
  backupId: string,
): Promise<number | null> {
  const marks = await readRestoreMarks(env, access);
  const other = marks.find((mark) => mark.backupId !== backupId)?.backupId;
  if (other === undefined) return marks[0]?.records ?? null;
  throw refuse(
    `it holds a part of backup ${other}; finish that with --backup ${other}, or use a new cluster`,
  );
}

/**
 * Removes the marks of an unfinished restore, so that the cluster serves the keys that it has.
 * `confirm` may throw to prevent that. Returns the backup's ID, or null if no restore is unfinished.
 */
export async function abandonRestore(
  env: Env,
  access: ClusterAccess,
  confirm: (backupId: string) => Promise<void>,
): Promise<string | null> {
  const marks = await readRestoreMarks(env, access);
  const [first] = marks;
  if (first === undefined) return null;
  await confirm(first.backupId);
  for (const backupId of new Set(marks.map((mark) => mark.backupId))) {
    await deleteMarks(env, access, { backupId, records: Number.POSITIVE_INFINITY });
  }
  return first.backupId;
}

export async function checkEmpty(
  env: Env,
  access: ClusterAccess,
  signal: AbortSignal,
): Promise<void> {
  const raw = await findRawFamilies(access, signal);
  const hasRaw = raw !== "transactional" && raw.length > 0;
  // With API V1, a raw scan that is served also finds the records of transactions.
  const mayHaveOthers = raw === "transactional" || access.apiVersion === "v2";
  if (hasRaw || (mayHaveOthers && (await hasTransactionalRows(env, access, signal)))) {
    throw refuse("it is not empty; start a new cluster and restore into that");
  }
}

export async function checkCompatible(
  env: Env,
  access: ClusterAccess,
  plan: RestorePlan,
  signal: AbortSignal,
): Promise<void> {
  const needs = (version: string) =>
    refuse(
      `the backup needs API ${version.toUpperCase()}; start a cluster with --api-version ${version}`,
    );
  if (plan.apiVersion !== access.apiVersion) {
    throw needs(plan.apiVersion === "v1" && plan.hasTtl ? "v1ttl" : plan.apiVersion);
  }
  if (plan.apiVersion === "v2") return;
  if (plan.keys.raw > 0 && (await findRawFamilies(access, signal)) === "transactional") {
    throw refuse("it has held transactional keys, and the backup has raw keys; use a new cluster");
  }
  if (plan.hasTtl && !(await supportsTtl(access, signal))) throw needs("v1ttl");
  if (plan.keys.transactional === 0) return;
  try {
    await hasTransactionalRows(env, access, signal);
  } catch (error) {
    throw isRefusal(error, "raw-only-api") ? needs("v1") : error;
  }
}

/** Marks the cluster as partly restored. Fails if another backup's restore has marked it too. */
export async function claimCluster(
  env: Env,
  access: ClusterAccess,
  backupId: string,
): Promise<void> {
  await saveProgress(env, access, { backupId, records: 0 });
  try {
    await readProgress(env, access, backupId);
  } catch (error) {
    await deleteMarks(env, access, { backupId, records: Number.POSITIVE_INFINITY });
    throw error;
  }
}

/**
 * Makes every store read the mark, so that none serves clients once the first key is written. A
 * store that cannot be reached reads it by itself before it serves any restored key as a leader.
 */
export async function notifyStores(
  env: Env,
  access: ClusterAccess,
  outer: AbortSignal,
): Promise<void> {
  const stores = await listStores(env, access);
  const request = { context: { requestSource: restoreSource } };
  const timeout = new AbortController();
  const timer = env.clock.timer(notifyMsMax, () => timeout.abort());
  const notified = stores.map(async ({ address }) => {
    const connection = access.transport.connect(address);
    try {
      await withAnySignal([outer, timeout.signal], (signal) =>
        connection.client(Tikv).GetHealthFeedback(request, { signal }),
      );
    } finally {
      connection.close();
    }
  });
  await Promise.allSettled(notified);
  timer.cancel();
}

export async function saveProgress(
  env: Env,
  access: ClusterAccess,
  mark: RestoreMark,
): Promise<void> {
  const barrier = {
    keyspaceScope: wholeCluster,
    barrierId: barrierIdOf(mark),
    barrierTs: await access.txn.timestamps.next(),
    ttlSeconds: foreverSeconds,
  };
  await access.placement
    .ask(new Backoffer(env, { forMs: access.retryTimeoutMs }), ({ pd, header }, signal) =>
      pd.SetGCBarrier({ header, ...barrier }, { signal }),
    )
    .catch((error: unknown) => {
      if (statusOf(error) !== unimplemented) throw error;
      throw refuse("its PD has no GC barriers; restore into a Sampan cluster");
    });
  await deleteMarks(env, access, mark);
}

/** Deletes the backup's marks that are behind `below`. */
export async function deleteMarks(
  env: Env,
  access: ClusterAccess,
  below: RestoreMark,
): Promise<void> {
  for (const mark of (await readRestoreMarks(env, access)).reverse()) {
    if (mark.backupId !== below.backupId || mark.records >= below.records) continue;
    const barrier = { keyspaceScope: wholeCluster, barrierId: barrierIdOf(mark) };
    await access.placement.ask(
      new Backoffer(env, { forMs: access.retryTimeoutMs }),
      ({ pd, header }, signal) => pd.DeleteGCBarrier({ header, ...barrier }, { signal }),
    );
  }
}
