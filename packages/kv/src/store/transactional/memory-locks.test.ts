// Pessimistic locks in the memory of a standalone store. client/replicated-locks.test.ts has a cluster's.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { dataKey } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { withWrites } from "../../engine/with-writes.ts";
import { decodeWriteBatch } from "../../engine/write-batch.ts";
import {
  Assertion,
  AssertionLevel,
  Op,
  PessimisticLockWakeUpMode as WakeUpMode,
} from "../../proto/kvrpcpb.ts";
import { CommandRequest } from "../../proto/tikvpb.ts";
import type { TransactionalCommand } from "../commands.ts";
import { call, contextOf, copied, type StoreWorld, withStore } from "../testing/store-world.ts";
import { createCaller } from "./testing/command-caller.ts";
import {
  beginCommits,
  createClockwork,
  createScheduler,
  wholeRange,
} from "./testing/command-world.ts";
import { runTransactional } from "./transactional.ts";

const key = Buffer.from("k");
const value = Buffer.from("v");

function lockOf(startVersion: bigint, keys: readonly Buffer[] = [key]) {
  const mutations = keys.map((each) => ({ op: Op.pessimisticLock, key: each }));
  const times = { startVersion, forUpdateTs: startVersion, minCommitTs: startVersion + 1n };
  return { mutations, primaryLock: keys[0], lockTtl: 60_000n, waitTimeout: -1n, ...times };
}

function prewriteOf(startVersion: bigint, op: number = Op.put) {
  const times = { startVersion, forUpdateTs: startVersion };
  return { mutations: [{ op, key, value }], primaryLock: key, pessimisticActions: [1], ...times };
}

function at({ regions }: StoreWorld, index = 0) {
  return { context: contextOf(regions()[index] ?? assert.fail(), "v1") };
}

async function lock(world: StoreWorld, request: object): Promise<"taken" | "locked"> {
  const response = await call(world.store, "KvPessimisticLock", { ...at(world), ...request });
  assert.equal(response.regionError, null);
  return response.errors[0]?.locked == null ? "taken" : "locked";
}

async function isStored({ engine }: StoreWorld, locked: Buffer = key): Promise<boolean> {
  return (await engine.get("lock", dataKey(locked), null)) !== null;
}

const reopen = (world: StoreWorld) => world.restart((engine) => engine);
const options = { timestamp: () => 5n };

test("a lock needs no promise, no write and one seek, and its one-phase commit no tombstone", async () => {
  const world = createSimulatedWorld(1);
  const disk = createMemoryEngine(world.env, {});
  const seen: string[] = [];
  const write: Engine["write"] = (batch, how) => {
    for (const { family, type } of decodeWriteBatch(batch.encoded())) {
      if (family !== "raft") seen.push(`${type} ${family}`);
    }
    return disk.write(batch, how);
  };
  const first: Engine["first"] = (family, bounds, snapshot) => {
    seen.push("seek");
    return disk.first(family, bounds, snapshot);
  };
  const engine = { ...withWrites(disk, write), first };
  const scheduler = createScheduler(world.env, {
    engine,
    placement: createClockwork(),
    regions: wholeRange,
  });
  const send = createCaller(scheduler);
  const run = async () => {
    await beginCommits(disk);
    await send("get", { key, version: 1n });
    seen.length = 0;
    const request = {
      type: "pessimisticLock",
      value: { ...lockOf(10n), returnValues: true },
    } as const;
    const command = copied(CommandRequest, request) as TransactionalCommand;
    const response = runTransactional(scheduler, command, new AbortController());
    assert.deepEqual(response, { values: [Buffer.alloc(0)], notFounds: [true] });
    const mutations = [{ op: Op.put, key, value, assertion: 2 }];
    const committed = await send("prewrite", {
      ...prewriteOf(10n),
      mutations,
      assertionLevel: 1,
      tryOnePc: true,
    });
    assert.equal(committed.onePcCommitTs, 11n);
    assert.deepEqual(seen, ["seek", "put write"]);
    assert.equal(scheduler.memoryLocks.areNone, true);
  };
  await world.drive(run());
});

for (const way of [{}, { useAsyncCommit: true }, { tryOnePc: true }]) {
  const name = Object.keys(way)[0] ?? "two phases";

  test(`a lost lock fails the prewrite only if the key has changed (${name})`, async () => {
    for (const op of [Op.put, Op.lock]) {
      for (const isChanged of [false, true]) {
        await withStore(options, async (before) => {
          await lock(before, lockOf(10n));
          const world = await reopen(before);
          const prewrite = (request: object) =>
            call(world.store, "KvPrewrite", { ...at(world), ...request });
          if (isChanged) {
            assert.equal(await lock(world, lockOf(20n)), "taken");
            await prewrite({ ...prewriteOf(20n), tryOnePc: true });
          }
          const { errors } = await prewrite({ ...prewriteOf(10n, op), ...way });
          const expected = isChanged ? ["PessimisticLockNotFound: key 6b"] : [];
          assert.deepEqual(
            errors.map(({ abort }) => abort),
            expected,
          );
        });
      }
    }
  });
}

test("a lock is written if the setting is off, or if its client could not detect the loss", async () => {
  const forced = { ...lockOf(10n), wakeUpMode: WakeUpMode.wakeUpModeForceLock };
  const cases = [
    [true, forced, false],
    [true, { ...forced, minCommitTs: 0n }, true],
    [true, { ...lockOf(10n), minCommitTs: 0n }, true],
    [false, lockOf(10n), true],
  ] as const;
  for (const [inMemoryPessimisticLocks, request, expected] of cases) {
    await withStore({ inMemoryPessimisticLocks }, async (world) => {
      await lock(world, request);
      assert.equal(await isStored(world), expected);
    });
  }
});

test("a crash lets no writer pass a client that locks its keys again, as client-rust does", () =>
  withStore(options, async (before) => {
    await lock(before, { ...lockOf(10n), minCommitTs: 0n, returnValues: true });
    assert.equal(await lock(await reopen(before), lockOf(20n)), "locked");
  }));

test("an assertion is checked where TiKV checks it, and a newer commit takes precedence", async () => {
  const { fast, strict } = AssertionLevel;
  const cases = [
    [fast, "locked", "passes"],
    [fast, "lost", "fails"],
    [fast, "guarded", "passes"],
    [fast, "guarded and retried", "fails"],
    [strict, "locked", "fails"],
    [strict, "guarded", "fails"],
    [strict, "guarded and overtaken", "PessimisticLockNotFound: key 6b"],
  ] as const;
  for (const [assertionLevel, state, expected] of cases) {
    await withStore(options, async (world) => {
      const context = { ...at(world).context, isRetryRequest: state === "guarded and retried" };
      if (state === "locked") await lock(world, lockOf(10n));
      if (state === "guarded and overtaken")
        await call(world.store, "KvPrewrite", {
          context,
          ...prewriteOf(20n, Op.del),
          tryOnePc: true,
        });
      const { errors } = await call(world.store, "KvPrewrite", {
        context,
        ...prewriteOf(10n),
        mutations: [{ op: Op.put, key, value, assertion: Assertion.exist }],
        pessimisticActions: [state.startsWith("guarded") ? 0 : 1],
        assertionLevel,
      });
      const outcomes = errors.map((error) =>
        error.assertionFailed === null ? error.abort : "fails",
      );
      assert.equal(outcomes[0] ?? "passes", expected, `${state} at level ${assertionLevel}`);
    });
  }
});

test("locks beyond a region's limit are written, all are listed in order, and room returns", () =>
  withStore(options, async (world) => {
    const keys = Array.from({ length: 100 }, (_, index) => Buffer.alloc(8_000, 200 - index));
    for (const each of keys) await lock(world, lockOf(10n, [each]));
    const [earliest = key, latest = key] = [keys[0], keys.at(-1)];
    assert.deepEqual(
      [await isStored(world, earliest), await isStored(world, latest)],
      [false, true],
    );
    const scan = (limit: number) =>
      call(world.store, "KvScanLock", { ...at(world), maxVersion: 20n, limit });
    assert.deepEqual(
      (await scan(60)).locks.map((each) => each.key[0]),
      keys
        .map((each) => each[0])
        .toReversed()
        .slice(0, 60),
    );
    await call(world.store, "KVPessimisticRollback", {
      ...at(world),
      startVersion: 10n,
      forUpdateTs: 10n,
    });
    assert.deepEqual((await scan(0)).locks, []);
    await lock(world, lockOf(30n, [latest]));
    assert.equal(await isStored(world, latest), false);
  }));

test("a lock is written when it is old, and when the store stops", () =>
  withStore(options, async (world) => {
    const stopping = new AbortController();
    const running = world.store.run(stopping.signal);
    await lock(world, lockOf(10n));
    await world.world.env.clock.sleep(11_000);
    const young = Buffer.from("young");
    await lock(world, lockOf(10n, [young]));
    assert.deepEqual([await isStored(world), await isStored(world, young)], [true, false]);
    await world.store.resign();
    assert.equal(await isStored(world, young), true);
    stopping.abort();
    await running;
  }));

test("a lock that is released while it is being written does not come back", async () => {
  for (const isReleasedFirst of [false, true]) {
    await withStore(options, async (world) => {
      await lock(world, lockOf(10n));
      const release = () =>
        call(world.store, "KvBatchRollback", { ...at(world), startVersion: 10n, keys: [key] });
      const steps = [() => world.store.resign(), release];
      await Promise.all((isReleasedFirst ? steps.toReversed() : steps).map((step) => step()));
      assert.equal(await isStored(world), false);
      assert.equal(await lock(world, lockOf(20n)), "taken");
    });
  }
});

test("a lock outlasts a split, and ends with the data of its range", () =>
  withStore(options, async (world) => {
    await lock(world, lockOf(10n));
    await call(world.store, "SplitRegion", { ...at(world), splitKeys: [Buffer.from("m")] });
    const left = at(world, 1);
    assert.equal(await lock(world, { ...lockOf(20n), ...left }), "locked");
    const range = { startKey: Buffer.from("a"), endKey: Buffer.from("l") };
    await call(world.store, "KvDeleteRange", { ...left, ...range });
    assert.equal(await lock(world, { ...lockOf(20n), ...left }), "taken");
    await call(world.store, "UnsafeDestroyRange", range);
    assert.equal(await lock(world, { ...lockOf(30n), ...left }), "taken");
  }));

test("a store whose only data is a lock in memory refuses raw keys", () =>
  withStore(options, async (world) => {
    await lock(world, lockOf(10n));
    const { error } = await call(world.store, "RawPut", { ...at(world), key, value });
    assert.match(error, /keeps transactional data/);
  }));
