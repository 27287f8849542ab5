// GC removes all garbage and nothing else, whatever clients write concurrently.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { versionKey } from "../core/index.ts";
import type { Family } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { Op } from "../proto/kvrpcpb.ts";
import { RawClient } from "./testing/raw-client.ts";
import { call, contextOf, type StoreWorld, withStore } from "./testing/store-world.ts";

async function rowsOf({ engine }: StoreWorld, family: Family): Promise<number> {
  const bounds = { lower: Buffer.from("z"), upper: Buffer.from("{"), reverse: false };
  const rows = engine.iterate(family, { ...bounds, snapshot: null });
  let count = 0;
  while (await rows.next()) count += 1;
  rows.close();
  return count;
}

function firstContext(world: StoreWorld) {
  const [region] = world.regions();
  assert.ok(region);
  return contextOf(region, world.apiVersion);
}

test("GC removes old versions and their long values, and later readers see no change", () =>
  withStore({}, async (world) => {
    const context = firstContext(world);
    const key = Buffer.from("a");
    const write = async (startVersion: bigint, value: Buffer | null) => {
      const op = value === null ? Op.del : Op.put;
      const { errors } = await call(world.store, "KvPrewrite", {
        context,
        mutations: [{ op, key, value: value ?? Buffer.alloc(0) }],
        primaryLock: key,
        startVersion,
        tryOnePc: true,
      });
      assert.deepEqual(errors, []);
    };
    const read = async (version: bigint) => {
      const { value, notFound } = await call(world.store, "KvGet", { context, key, version });
      return notFound ? null : value.length;
    };
    for (let start = 10n; start <= 100n; start += 10n) {
      await write(start, Buffer.alloc(Number(start) * 10));
    }
    await write(200n, null);
    const { info } = await call(world.store, "MvccGetByKey", { context, key });
    const commits = info?.writes.map(({ type, startTs }) => [type, startTs]);
    assert.deepEqual(commits?.slice(0, 2), [
      [Op.del, 200n],
      [Op.put, 100n],
    ]);
    assert.deepEqual([info?.lock, info?.writes.length, info?.values.length], [null, 11, 8]);
    const before = [await read(95n), await read(150n), await read(300n)];
    assert.deepEqual([await rowsOf(world, "write"), await rowsOf(world, "default")], [11, 8]);

    const stop = new AbortController();
    const running = world.store.run(stop.signal);
    await world.world.env.clock.sleep(30_000);
    assert.equal(await rowsOf(world, "write"), 11, "nothing, as long as there is no safe point");
    world.moveSafePoint(95n);
    await world.world.env.clock.sleep(30_000);
    assert.deepEqual([await read(95n), await read(150n), await read(300n)], before);
    assert.deepEqual([await rowsOf(world, "write"), await rowsOf(world, "default")], [3, 2]);
    world.moveSafePoint(250n);
    await world.world.env.clock.sleep(30_000);
    assert.deepEqual([await rowsOf(world, "write"), await rowsOf(world, "default")], [0, 0]);
    stop.abort();
    await running;
  }));

test("expired values are removed from disk, but not a key that is put concurrently", async () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const apiVersion = seed % 2 === 0 ? "v1ttl" : "v2";
    await withStore({ seed, apiVersion }, async (world) => {
      const { clock, random } = world.world.env;
      const client = new RawClient(world);
      await client.put({ ra: "1", rb: "1", rc: "1" }, { ttls: [5n, 5n, 5n] });
      await client.put({ rd: "1" });
      const stop = new AbortController();
      const running = world.store.run(stop.signal);
      await clock.sleep(10_000 - 10 + random.int(30));
      await client.put({ rb: "2" });
      await clock.sleep(60_000);
      stop.abort();
      await running;
      assert.equal(await rowsOf(world, "default"), 2, `seed ${seed}`);
      assert.deepEqual([await client.get("rb"), await client.get("rd")], ["2", "1"]);
    });
  }
});

test("a malformed record keeps the older ones of its key, and no other", () =>
  withStore({}, async (world) => {
    const context = firstContext(world);
    const versions = [20n, 30n, 40n, 50n];
    for (const key of [Buffer.from("a"), Buffer.from("b")]) {
      for (const startVersion of versions) {
        const mutations = [{ key, value: Buffer.from("v") }];
        const request = { context, mutations, primaryLock: key, startVersion, tryOnePc: true };
        await call(world.store, "KvPrewrite", request);
      }
    }
    const batch = createWriteBatch();
    batch.put("write", versionKey(Buffer.from("a"), 45n), Buffer.of(0));
    await world.engine.write(batch, { sync: true });

    const stop = new AbortController();
    const running = world.store.run(stop.signal);
    world.moveSafePoint(100n);
    await world.world.env.clock.sleep(30_000);
    stop.abort();
    await running;
    assert.equal(await rowsOf(world, "write"), 5 + 1);
  }));

test("GC reads only the rows near a version that the safe point has newly passed", () =>
  withStore({}, async (world) => {
    const context = firstContext(world);
    const write = async (startVersion: bigint, names: readonly number[]) => {
      const keys = names.map((name) => Buffer.from(`k${String(name).padStart(5, "0")}`));
      const mutations = keys.map((key) => ({ key, value: Buffer.from("v") }));
      const [primaryLock = assert.fail()] = keys;
      const request = { context, mutations, primaryLock, startVersion, tryOnePc: true };
      assert.deepEqual((await call(world.store, "KvPrewrite", request)).errors, []);
    };
    const iterate = mock.method(world.engine, "iterate");
    /** Returns the number of slices of 1,000 rows that the round read, and the rows left. */
    const collect = async (safePoint: bigint) => {
      iterate.mock.resetCalls();
      world.moveSafePoint(safePoint);
      await world.world.env.clock.sleep(30_000);
      // The store also scans the region to measure it.
      const own = iterate.mock.calls.filter((each) => !each.stack.stack?.includes("measureRange"));
      const reads = own.filter((each) => each.arguments[0] === "write");
      return { slices: reads.length, rows: await rowsOf(world, "write") };
    };
    await write(10n, [...Array(9_000).keys()]);
    // The first segment ends within the versions of this key.
    for (const startVersion of [20n, 30n, 200n]) await write(startVersion, [4_094]);
    const stop = new AbortController();
    const running = world.store.run(stop.signal);

    const first = await collect(100n);
    assert.ok(first.slices >= 9 && first.rows === 9_001, JSON.stringify(first));
    assert.deepEqual(await collect(150n), { slices: 0, rows: 9_001 });
    await write(300n, [8_999]);
    assert.deepEqual(await collect(250n), { slices: 5, rows: 9_001 });
    assert.deepEqual(await collect(350n), { slices: 1, rows: 9_000 });
    assert.deepEqual(await collect(400n), { slices: 0, rows: 9_000 });
    stop.abort();
    await running;
  }));

test("GC retains the commit record that an unresolved lock depends on", () =>
  withStore({}, async (world) => {
    const context = firstContext(world);
    const { store } = world;
    const [primaryKey, secondary] = [Buffer.from("a"), Buffer.from("b")];
    const prewrite = (startVersion: bigint, keys: readonly Buffer[]) => {
      const mutations = keys.map((key) => ({ key, value: Buffer.from("v") }));
      const request = { context, mutations, primaryLock: primaryKey, startVersion };
      return call(store, "KvPrewrite", request);
    };
    const commit = (startVersion: bigint, key: Buffer) => {
      const commitVersion = startVersion + 1n;
      return call(store, "KvCommit", { context, keys: [key], startVersion, commitVersion });
    };
    await prewrite(10n, [primaryKey, secondary]);
    await commit(10n, primaryKey);
    await prewrite(20n, [primaryKey]);
    await commit(20n, primaryKey);

    const stop = new AbortController();
    const running = store.run(stop.signal, async () => false);
    world.moveSafePoint(100n);
    await world.world.env.clock.sleep(30_000);
    const status = await call(store, "KvCheckTxnStatus", { context, primaryKey, lockTs: 10n });
    assert.equal(status.commitVersion, 11n);

    await commit(10n, secondary);
    await world.world.env.clock.sleep(30_000);
    assert.equal(await rowsOf(world, "write"), 2);
    stop.abort();
    await running;
  }));
