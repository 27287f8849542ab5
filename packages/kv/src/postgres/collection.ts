// MVCC garbage collection, and the holds that keep the versions of long snapshots from it.

import { type Env, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { snapshotAgeMsMax, type Timestamp } from "../txn/txn.ts";
import type { Database } from "./database.ts";

/** Longer than a snapshot lives, so that ordinary snapshots need not register anywhere. */
const retainedMs = snapshotAgeMsMax + 60_000;
const collectionIntervalMs = 60_000;
const collectedRowsMax = 1_000;
const holdLeaseMs = 5 * 60_000;
const holdRenewalMs = 30_000;

/** Any number of processes may run this at once. */
export function runCollection(env: Env, database: Database, signal: AbortSignal): Promise<void> {
  const run = () => collect(database, signal).catch(warn(env, "MVCC garbage collection failed"));
  return runPeriodically(env.clock, { intervalMs: collectionIntervalMs, run }, signal);
}

async function collect(database: Database, signal: AbortSignal): Promise<void> {
  await database.call(`raise_safe_point(${retainedMs})`);
  while (!signal.aborted) {
    if ((await database.call<number>(`collect(${collectedRowsMax})`)) < collectedRowsMax) return;
  }
}

export interface Hold {
  readonly readTs: Timestamp;
  /** Never fails: a hold that cannot be removed expires. */
  release(): Promise<void>;
}

/** Keeps the current state readable, and renews the lease until it is released. */
export async function takeHold(env: Env, database: Database): Promise<Hold> {
  const { schema } = database;
  const id = env.random.uuid();
  const readTs = BigInt(await database.call<string>(`hold('${id}', ${holdLeaseMs})`));
  const released = new AbortController();
  const renewal = `UPDATE ${schema}.holds SET expires_ms = ${schema}.wall_ms() + ${holdLeaseMs}
    WHERE id = '${id}'`;
  const renewing = runPeriodically(
    env.clock,
    {
      delayMs: holdRenewalMs,
      intervalMs: holdRenewalMs,
      run: () => database.query(renewal).catch(warn(env, "cannot renew a long snapshot")),
    },
    released.signal,
  );
  return {
    readTs,
    async release() {
      released.abort();
      await renewing;
      await database
        .query(`DELETE FROM ${schema}.holds WHERE id = '${id}'`)
        .catch(warn(env, "cannot release a long snapshot; it will expire"));
    },
  };
}

function warn(env: Env, message: string): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof IoError)) throw error;
    env.log.warn(message, { reason: error.message });
  };
}
