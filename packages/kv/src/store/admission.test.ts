// Checks which requests a store rejects, and with which errors.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Region } from "../core/index.ts";
import type { Draft } from "../proto/codec.ts";
import type { RawScanRequest } from "../proto/kvrpcpb.ts";
import type { ApiVersion } from "./store.ts";
import { call, contextOf, type StoreWorld, withStore } from "./testing/store-world.ts";

const key = Buffer.from("ra");
const value = Buffer.from("1");
const startVersion = 10n;

/** The client's API version defaults to the store's. */
function contextIn(world: StoreWorld, version: ApiVersion = world.apiVersion) {
  const [region] = world.regions();
  assert.ok(region);
  return contextOf(region, version);
}

async function rawPut(world: StoreWorld, version?: ApiVersion): Promise<string> {
  const context = contextIn(world, version);
  return (await call(world.store, "RawPut", { context, key, value })).error;
}

async function prewrite(world: StoreWorld, version?: ApiVersion): Promise<string> {
  const context = contextIn(world, version);
  const primaryLock = world.apiVersion === "v2" ? Buffer.from("xa") : key;
  const mutations = [{ key: primaryLock, value }];
  const request = { context, mutations, primaryLock, startVersion, lockTtl: 3000n };
  const { errors } = await call(world.store, "KvPrewrite", request);
  return errors.map(({ abort }) => abort).join();
}

async function kvGet(world: StoreWorld): Promise<string> {
  const request = { context: contextIn(world), key, version: startVersion };
  return (await call(world.store, "KvGet", request)).error?.abort ?? "";
}

test("a store of API V1 keeps the kind of data that came first, over a restart too", async () => {
  await withStore({}, async (world) => {
    assert.equal(await rawPut(world), "");
    assert.match(await prewrite(world), /keeps raw data/);
    const after = await world.restart((engine) => engine.crash(world.world.env.random));
    assert.match(await kvGet(after), /keeps raw data/);
    assert.equal(await rawPut(after), "");
  });
  await withStore({}, async (world) => {
    assert.equal(await prewrite(world), "");
    assert.match(await rawPut(world), /keeps transactional data/);
    const scan: Draft<RawScanRequest> = { context: contextIn(world), limit: 1 };
    await assert.rejects(
      call(world.store, "RawScan", scan, "tonic/0.10.2"),
      /keeps transactional data/,
    );
    const { regionError } = await call(world.store, "RawScan", scan, "grpc-java-netty/1.48.0");
    assert.match(regionError?.message ?? "", /keeps transactional data/);
  });
});

test("an empty store switches between modes any number of times", async () => {
  await withStore({}, async (world) => {
    assert.equal(await kvGet(world), "");
    assert.equal(await rawPut(world), "");
    await call(world.store, "RawDelete", { context: contextIn(world), key });
    assert.equal(await prewrite(world), "");
  });
});

test("a store that is empty again keeps its regions only where the new kind can read their bounds", () =>
  withStore({}, async (world) => {
    assert.equal(await kvGet(world), "");
    const split = (isRawKv: boolean, splitKey: string) => {
      const region = world.regions().find(({ endKey }) => endKey === null);
      assert.ok(region);
      const splitKeys = [Buffer.from(splitKey)];
      const context = contextOf(region, world.apiVersion);
      return call(world.store, "SplitRegion", { context, splitKeys, isRawKv });
    };
    const contextOfFirst = () =>
      contextOf(world.regions().findLast(hasFirst) ?? assert.fail(), "v1");
    assert.equal((await split(false, "rm")).regions.length, 2);
    assert.equal((await split(true, "rz")).regions.length, 2, "raw keys may begin anywhere");
    const request = { context: contextOfFirst(), key, version: startVersion };
    // The first request joins the regions, so the region that it addresses no longer exists.
    const { regionError } = await call(world.store, "KvGet", request);
    assert.ok(regionError?.regionNotFound ?? regionError?.epochNotMatch);
    const last = world
      .regions()
      .find(({ endKey, startKey }) => endKey === null && !startKey.length);
    assert.ok(last);
    const after = await world.restart((engine) => engine.crash(world.world.env.random));
    const got = await call(after.store, "KvGet", { ...request, context: contextOf(last, "v1") });
    assert.deepEqual([got.regionError, got.notFound], [null, true]);
  }));

const hasFirst = ({ startKey }: Region) => startKey.length === 0;

test("if both modes race for an empty store, one wins", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    await withStore({ seed }, async (world) => {
      const answers = await Promise.all([rawPut(world), prewrite(world), rawPut(world)]);
      const isRaw = answers[0] === "";
      assert.equal(answers[1] === "", !isRaw, `seed ${seed}: ${answers.join("; ")}`);
      const after = await world.restart((engine) => engine.crash(world.world.env.random));
      assert.equal((await rawPut(after)) === "", isRaw, `seed ${seed}, restarted`);
    });
  }
});

test("requests of another API version are refused, and V1TTL has raw keys only", async () => {
  await withStore({ apiVersion: "v2" }, async (world) => {
    assert.match(await rawPut(world, "v1"), /API version 0, but this cluster serves 2/);
    assert.match(await prewrite(world, "v1"), /API version 0, but this cluster serves 2/);
    assert.deepEqual([await rawPut(world), await prewrite(world)], ["", ""]);
  });
  await withStore({ apiVersion: "v1ttl" }, async (world) => {
    assert.match(await prewrite(world), /V1TTL, which has raw keys only/);
    assert.match(await rawPut(world, "v2"), /API version 2, but this cluster serves 0/);
  });
});

test("a failed disk is a region's error: busy when nothing happened, else undetermined", async () => {
  await withStore({}, async (world) => {
    assert.equal(await rawPut(world), "");
    const put = { context: contextIn(world), key, value };
    world.engine.failNextWrite("busy");
    const busy = await call(world.store, "RawPut", put);
    assert.ok(busy.regionError?.serverIsBusy);
    world.engine.failNextWrite("io");
    const failed = await call(world.store, "RawPut", put);
    assert.ok(failed.regionError?.undeterminedResult);
  });
});
