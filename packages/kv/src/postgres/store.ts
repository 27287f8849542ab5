// Implements the `Store` interface (txn/txn.ts) on PostgreSQL, for any number of processes at once.

import type { Env } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { type BackoffPolicy, backoffMs } from "@sampan/env/backoff";
import { KeyedMutex } from "../txn/keyed-mutex.ts";
import { OpenSnapshot } from "../txn/open-snapshot.ts";
import {
  attemptsMax,
  type Outcome,
  type Snapshot,
  StoreError,
  snapshotAgeMsMax,
  type Timestamp,
  type Transaction,
  transactionAgeMsMax,
  transactionGoneMs,
} from "../txn/txn.ts";
import { keyName } from "../txn/write-buffer.ts";
import { type AttemptDeps, attempt } from "./attempt.ts";
import { type Hold, runCollection, takeHold } from "./collection.ts";
import { createCommit } from "./commits.ts";
import type { PostgresStore } from "./contract.ts";
import type { Database } from "./database.ts";
import { HotLocks } from "./hot-locks.ts";
import { collected, createReads } from "./reads.ts";
import { createHistory, type Identity } from "./schema.ts";
import { createTimestamps, physicalMs } from "./timestamps.ts";
import { snapshotView } from "./views.ts";

/** The limit of open transactions. More return `contended`. */
const transactionsOpenMax = 10_000;
const conflictBackoff: BackoffPolicy = { firstMs: 4, maxMs: 256, jitter: 1 };

export function createPostgresStore(
  env: Env,
  database: Database,
  identity: Identity,
): PostgresStore {
  const { clock } = env;
  const timestamps = createTimestamps(clock, database);
  const reads = createReads(clock, database);
  const commit = createCommit(env, database);
  const retries = new KeyedMutex(clock);
  const transactions = new Set<Promise<unknown>>();
  const holds = new Set<Hold>();
  let snapshotsOpen = 0;
  let closing: Promise<void> | null = null;
  let mayCommit = true;
  const deps: AttemptDeps = {
    clock,
    timestamps,
    reads,
    hotLocks: new HotLocks(clock, database),
    commit: (request) => (mayCommit ? commit(request) : Promise.reject(closed())),
  };

  function checkOpen(): void {
    if (closing !== null) throw closed();
  }

  async function retry<T>(fn: (transaction: Transaction) => Promise<T>): Promise<Outcome<T>> {
    let outcome = await attempt(deps, fn);
    for (let attempts = 1; outcome.type === "conflict"; attempts++) {
      if (attempts === attemptsMax) return { type: "contended" };
      await clock.sleep(backoffMs(conflictBackoff, attempts - 1, env.random.fraction()));
      const unlock = outcome.key === null ? null : await retries.take(keyName(outcome.key));
      outcome = await attempt(deps, fn).finally(unlock);
    }
    return outcome;
  }

  function openSnapshot(
    readTs: Timestamp | null,
    lifeMs: number,
    onRelease?: () => void,
  ): Snapshot {
    snapshotsOpen += 1;
    return new OpenSnapshot({
      clock,
      view: snapshotView(deps, readTs),
      expiresMs: clock.monotonic() + lifeMs,
      isClosed: () => closing !== null,
      onRelease() {
        snapshotsOpen -= 1;
        onRelease?.();
      },
    });
  }

  async function snapshotAt(at: Timestamp): Promise<Snapshot> {
    let now = await timestamps.now();
    // The store's clock may lag behind the wall clock.
    if (at > now) now = await timestamps.tick(0);
    if (at > now) {
      throw new StoreError(
        "snapshot-too-new",
        `cannot read at timestamp ${at}: it is ahead of the database's time`,
      );
    }
    const lifeMs = snapshotAgeMsMax - (physicalMs(now) - physicalMs(at));
    if (lifeMs <= 0) throw collected(at);
    return openSnapshot(at, lifeMs);
  }

  async function close(): Promise<void> {
    const idle = new AbortController();
    void Promise.allSettled(transactions).then(() => idle.abort());
    await sleepUnlessAborted(clock, transactionAgeMsMax + 1, idle.signal);
    mayCommit = false;
    await Promise.all([...holds].map((hold) => hold.release()));
    holds.clear();
    database.close();
  }

  return {
    ...identity,
    history: createHistory(database),
    address: database.address,
    readClock: async () => Number(await database.call<string>("wall_ms()")),
    async transact(fn) {
      checkOpen();
      if (transactions.size >= transactionsOpenMax) return { type: "contended" };
      const outcome = retry(fn);
      transactions.add(outcome);
      try {
        return await outcome;
      } finally {
        transactions.delete(outcome);
      }
    },
    async snapshot(at, options) {
      checkOpen();
      if (at !== undefined) return snapshotAt(at);
      return openSnapshot(options?.isLazy ? null : await timestamps.now(), snapshotAgeMsMax);
    },
    async longSnapshot() {
      checkOpen();
      const hold = await takeHold(env, database);
      if (closing !== null) {
        await hold.release();
        throw closed();
      }
      holds.add(hold);
      return openSnapshot(hold.readTs, Number.POSITIVE_INFINITY, () => {
        if (holds.has(hold)) void hold.release().finally(() => holds.delete(hold));
      });
    },
    async advancePast(timestamp) {
      checkOpen();
      await timestamps.tick(physicalMs(timestamp) + 1);
    },
    async outlive() {
      checkOpen();
      const startMs = physicalMs(await timestamps.now());
      await clock.sleep(transactionGoneMs);
      // Once the store's clock has passed their deadline, the database refuses older transactions.
      // It is moved there even if the server's wall clock was set back.
      await timestamps.tick(startMs + transactionGoneMs);
    },
    run: (signal) => runCollection(env, database, signal),
    stats: () => ({
      transactionsOpen: transactions.size,
      snapshotsOpen,
      connectionsOpen: database.connectionsOpen,
    }),
    close() {
      closing ??= close();
      return closing;
    },
  };
}

function closed(): StoreError {
  return new StoreError("closed", "the store is closed");
}
