// Growing regions are split in the background, and a client that retries still finds every key.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Region } from "../../core/index.ts";
import { Op } from "../../proto/kvrpcpb.ts";
import { RawClient } from "../testing/raw-client.ts";
import { call, contextOf, type StoreWorld, withStore } from "../testing/store-world.ts";

const splitLimits = {
  regionBytesMax: 1000,
  partBytes: 700,
  regionRowsMax: 10,
  partRows: 7,
  splitKeysMax: 3,
};

/** Runs the store's background work for the duration of `body`. */
async function withBackgroundWork(world: StoreWorld, body: () => Promise<void>): Promise<void> {
  const stop = new AbortController();
  const running = world.store.run(stop.signal);
  await body();
  stop.abort();
  await running;
}

function keys(count: number, prefix = "r"): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${String(index).padStart(4, "0")}`);
}

for (const apiVersion of ["v1", "v1ttl", "v2"] as const) {
  test(`${apiVersion}: regions split automatically to at most ten raw keys, also during writes`, () =>
    withStore({ apiVersion, splitLimits }, async (world) => {
      const client = new RawClient(world);
      await withBackgroundWork(world, async () => {
        for (const key of keys(100)) await client.put({ [key]: "1" });
        await world.world.env.clock.sleep(5_000);
      });
      assert.ok(world.regions().length >= 10 && world.regions().length <= 16);
      assert.equal((await client.scan({ start: "", end: "" }, { limit: 1000 })).length, 100);
      const after = await world.restart((engine) => engine.crash(world.world.env.random));
      assert.deepEqual(after.regions().map(startOf), world.regions().map(startOf));
    }));
}

test("a region that is too large splits after a restart, without further writes", () =>
  withStore({ splitLimits }, async (world) => {
    await new RawClient(world).put(Object.fromEntries(keys(50).map((key) => [key, "1"])));
    const after = await world.restart((engine) => engine.crash(world.world.env.random));
    await withBackgroundWork(after, () => world.world.env.clock.sleep(5_000));
    assert.equal(after.regions().length, 7);
  }));

test("a region that cannot split is not read again until it grows", (t) =>
  withStore({ splitLimits }, (world) =>
    withBackgroundWork(world, async () => {
      const client = new RawClient(world);
      const { clock } = world.world.env;
      await client.put({ a: "x".repeat(300_000) });
      await clock.sleep(60_000);
      const iterate = t.mock.method(world.engine, "iterate");
      const reads = () =>
        iterate.mock.calls.filter(({ stack }) => stack.stack?.includes("measureRange")).length;
      await clock.sleep(120_000);
      assert.equal(reads(), 0);
      await client.put({ b: "x".repeat(100_000) });
      await clock.sleep(2_000);
      assert.ok(reads() > 0);
      assert.equal(world.regions().length, 2);
    }),
  ));

const startOf = ({ startKey }: Region) => Buffer.from(startKey).toString("hex");

test("a region is split by bytes too, and one large value is no reason", () =>
  withStore({ splitLimits }, async (world) => {
    const client = new RawClient(world);
    await withBackgroundWork(world, async () => {
      await client.put({ a: "x".repeat(5_000) });
      await world.world.env.clock.sleep(2_000);
      assert.equal(world.regions().length, 1);
      await client.put({ b: "x".repeat(600), c: "x".repeat(600), d: "x".repeat(600) });
      await world.world.env.clock.sleep(2_000);
      assert.ok(world.regions().length >= 2);
    });
  }));

test("the locks of a pipelined transaction split a region before it commits", () =>
  withStore({ splitLimits }, async (world) => {
    const mutations = keys(30).map((key) => ({ op: Op.put, key: Buffer.from(key) }));
    const { errors, regionError } = await call(world.store, "KvFlush", {
      context: contextOf(world.regions()[0] ?? assert.fail(), "v1"),
      mutations,
      primaryKey: mutations[0]?.key,
      startTs: 10n,
      generation: 1n,
    });
    assert.deepEqual([regionError, errors], [null, []]);
    await withBackgroundWork(world, () => world.world.env.clock.sleep(5_000));
    assert.ok(world.regions().length >= 3);
  }));

test("the versions of a key stay together, long values with them, and ordinary locks do not count", () =>
  withStore({ splitLimits }, async (world) => {
    const send = async (key: string, startVersion: bigint) => {
      const region = world.regions().find((each) => hasKey(each, key));
      assert.ok(region);
      const name = Buffer.from(key);
      const answer = await call(world.store, "KvPrewrite", {
        context: contextOf(region, "v1"),
        mutations: [{ op: Op.put, key: name, value: Buffer.alloc(300) }],
        primaryLock: name,
        startVersion,
        tryOnePc: true,
      });
      assert.deepEqual([answer.regionError, answer.errors], [null, []]);
    };
    await withBackgroundWork(world, async () => {
      for (let version = 1n; version <= 30n; version += 1n) await send("one", version);
      await world.world.env.clock.sleep(2_000);
      assert.equal(world.regions().length, 1);
      for (const key of keys(4, "t")) await send(key, 100n);
      await world.world.env.clock.sleep(2_000);
    });
    // Each boundary is exactly one encoded key, in groups of nine bytes.
    const starts = world.regions().map(({ startKey }) => startKey);
    assert.deepEqual([...new Set(starts.map(({ length }) => length))].toSorted(), [0, 9]);
  }));

function hasKey({ startKey, endKey }: Region, key: string): boolean {
  const isBehind = Buffer.compare(startKey, Buffer.from(key)) <= 0;
  return isBehind && (endKey === null || Buffer.compare(Buffer.from(key), endKey) < 0);
}
