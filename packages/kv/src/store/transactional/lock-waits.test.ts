// Lock waits: which transaction gets a key next, which times out, and that no cycle of waits forms.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { newLock } from "../../core/index.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { Op, PessimisticLockWakeUpMode, WriteConflictReason } from "../../proto/kvrpcpb.ts";
import type { ResponseOf } from "../commands.ts";
import { keyHash } from "./key-hash.ts";
import { lockWaitInfo } from "./lock-wait-info.ts";
import { LockWaits } from "./lock-waits.ts";
import { type Caller, createCaller } from "./testing/command-caller.ts";
import { createClockwork, createScheduler, wholeRange } from "./testing/command-world.ts";

const { wakeUpModeForceLock, wakeUpModeNormal } = PessimisticLockWakeUpMode;

type Locked = ResponseOf<"pessimisticLock">;

interface Lockers {
  readonly world: SimulatedWorld;
  readonly call: Caller;
  /** Uses the force-lock mode unless `wakeUpMode` is given. */
  lock(startVersion: bigint, key: string, wakeUpMode?: number): Promise<Locked>;
  unlock(startVersion: bigint, key: string): Promise<unknown>;
}

async function withLockers(body: (lockers: Lockers) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, { delayMsMax: 4, readsPerWait: 3 });
  const parts = { engine, placement: createClockwork(), regions: wholeRange };
  const call = createCaller(createScheduler(world.env, parts));
  const lock = (startVersion: bigint, key: string, wakeUpMode: number = wakeUpModeForceLock) =>
    call("pessimisticLock", {
      mutations: [{ op: Op.pessimisticLock, key: Buffer.from(key) }],
      primaryLock: Buffer.from(key),
      startVersion,
      forUpdateTs: startVersion,
      minCommitTs: startVersion + 1n,
      lockTtl: 3000n,
      wakeUpMode,
    });
  const unlock = (startVersion: bigint, key: string) =>
    call("pessimisticRollback", {
      keys: [Buffer.from(key)],
      startVersion,
      forUpdateTs: startVersion,
    });
  await world.drive(body({ world, call, lock, unlock }));
}

test("the oldest waiter gets the key, then the next", () =>
  withLockers(async ({ world, lock, unlock }) => {
    await lock(10n, "a");
    const order: bigint[] = [];
    const waiting = [13n, 11n, 12n].map(async (startTs) => {
      const { errors } = await lock(startTs, "a");
      assert.deepEqual(errors, []);
      order.push(startTs);
      await unlock(startTs, "a");
    });
    await world.env.clock.sleep(100);
    assert.deepEqual(order, []);
    await unlock(10n, "a");
    await Promise.all(waiting);
    assert.deepEqual(order, [11n, 12n, 13n]);
    assert.ok(world.nowMs() < 300, "the locks were waited for, not their time");
  }));

test("a commit wakes the waiters, which get a write conflict", () =>
  withLockers(async ({ call, lock }) => {
    const a = Buffer.from("a");
    const mutations = [{ op: Op.put, key: a, value: a }];
    await call("prewrite", { mutations, primaryLock: a, startVersion: 10n, lockTtl: 3000n });
    const waiting = lock(11n, "a", wakeUpModeNormal);
    await call("commit", { keys: [a], startVersion: 10n, commitVersion: 12n });
    const { errors } = await waiting;
    assert.equal(errors[0]?.conflict?.conflictCommitTs, 12n);
  }));

test("after a rollback, a waiter in the normal mode gets a write conflict and no lock", () =>
  withLockers(async ({ world, lock, unlock }) => {
    await lock(10n, "a");
    const waiting = lock(11n, "a", wakeUpModeNormal);
    await world.env.clock.sleep(50);
    await unlock(10n, "a");
    const conflict = (await waiting).errors[0]?.conflict;
    assert.deepEqual(
      [conflict?.startTs, conflict?.conflictTs, conflict?.conflictCommitTs, conflict?.reason],
      [11n, 10n, 0n, WriteConflictReason.pessimisticRetry],
    );
    assert.deepEqual((await lock(12n, "a", wakeUpModeNormal)).errors, []);
  }));

test("of three transactions in a cycle the last is rejected, and the others continue", () =>
  withLockers(async ({ world, lock, unlock }) => {
    await Promise.all([lock(10n, "a"), lock(11n, "b"), lock(12n, "c")]);
    const first = lock(10n, "b");
    const second = lock(11n, "c");
    await world.env.clock.sleep(50);
    const { errors } = await lock(12n, "a");
    const deadlock = errors[0]?.deadlock;
    assert.equal(deadlock?.lockTs, 10n);
    assert.equal(`${deadlock?.lockKey}`, "a");
    assert.equal(`${deadlock?.deadlockKey}`, "c");
    assert.equal(deadlock?.deadlockKeyHash, keyHash(Buffer.from("c")));
    const chain = deadlock?.waitChain.map(({ txn, waitForTxn }) => [txn, waitForTxn]);
    assert.deepEqual(chain, [
      [10n, 11n],
      [11n, 12n],
      [12n, 10n],
    ]);
    await unlock(12n, "c");
    assert.deepEqual((await second).errors, []);
    await unlock(11n, "b");
    assert.deepEqual((await first).errors, []);
    assert.ok(world.nowMs() < 300, "no wait timed out");
  }));

test("a wait is listed with its holder and duration, until it ends", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const run = async () => {
    const waits = new LockWaits(world.env);
    const key = Buffer.from("a");
    const { signal } = new AbortController();
    const lock = newLock({ type: "pessimistic", primary: key, startTs: 10n, ttlMs: 3000n });
    void waits.begin(
      { key, lock },
      { startTs: 11n, isFirstLock: false, untilMs: clock.monotonic() + 1_000, signal },
    );
    await clock.sleep(400);
    const entry = { txn: 11n, waitForTxn: 10n, key, keyHash: keyHash(key), waitTime: 400n };
    assert.deepEqual(lockWaitInfo(waits), { entries: [entry] });
    await clock.sleep(700);
    assert.deepEqual(lockWaitInfo(waits), { entries: [] });
  };
  await world.drive(run());
});
