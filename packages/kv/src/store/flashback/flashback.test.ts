import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRegionKey, type Region } from "../../core/index.ts";
import { Op } from "../../proto/kvrpcpb.ts";
import { call, contextOf, type StoreWorld, withStore } from "../testing/store-world.ts";

const bytes = (text: string) => Buffer.from(text);
const times = { version: 15n, startTs: 50n, commitTs: 51n };
const range = { startKey: bytes("b"), endKey: bytes("y") };
const options = { timestamp: () => 100n };

function regionOf({ regions }: StoreWorld, key: string): Region {
  const name = encodeRegionKey("memcomparable", bytes(key));
  const region = regions().find(({ startKey, endKey }) => {
    return Buffer.compare(startKey, name) <= 0 && (!endKey || Buffer.compare(name, endKey) < 0);
  });
  return region ?? assert.fail(`no region has ${key}`);
}

const at = (world: StoreWorld, key: string) => ({ context: contextOf(regionOf(world, key), "v1") });

/** Commits at `commitTs`, or leaves the locks if that is null. A null value deletes. */
async function write(
  world: StoreWorld,
  [startVersion, commitVersion]: readonly [bigint, bigint | null],
  rows: readonly (readonly [string, string | null])[],
): Promise<void> {
  const mutations = rows.map(([key, value]) => {
    return { op: value === null ? Op.del : Op.put, key: bytes(key), value: bytes(value ?? "") };
  });
  const keys = mutations.map(({ key }) => key);
  const request = { ...at(world, rows[0]?.[0] ?? ""), startVersion, primaryLock: keys[0] };
  const { errors, regionError } = await call(world.store, "KvPrewrite", { ...request, mutations });
  assert.deepEqual([errors, regionError], [[], null]);
  if (commitVersion !== null)
    await call(world.store, "KvCommit", { ...request, keys, commitVersion });
}

async function get(world: StoreWorld, key: string, version: bigint): Promise<string | null> {
  const got = await call(world.store, "KvGet", { ...at(world, key), key: bytes(key), version });
  if (got.regionError?.flashbackInProgress) return "in flashback";
  assert.deepEqual([got.regionError, got.error], [null, null]);
  return got.notFound ? null : String(got.value);
}

function prepare(world: StoreWorld, changed: object = {}) {
  const request = { ...at(world, "m"), ...range, ...times, ...changed };
  return call(world.store, "KvPrepareFlashbackToVersion", request);
}

function finish(world: StoreWorld, changed: object = {}) {
  const request = { ...at(world, "m"), ...range, ...times, ...changed };
  return call(world.store, "KvFlashbackToVersion", request);
}

const done = { regionError: null, error: "" };

/** The first attempt splits the region at the bounds of the range. */
async function enter(world: StoreWorld): Promise<void> {
  assert.equal((await prepare(world)).regionError?.epochNotMatch?.currentRegions.length, 3);
  assert.deepEqual(await prepare(world), done);
}

test("a flashback restores its range over many pages, and leaves other keys alone", () =>
  withStore(options, async (world) => {
    const keys = Array.from({ length: 600 }, (_, index) => `k${index}`);
    const long = (key: string) => key.padEnd(600 * 1024, "x");
    await write(
      world,
      [9n, 10n],
      ["a", "y", ...keys].map((key) => [key, key]),
    );
    for (const key of ["c", "d", "e"]) await write(world, [9n, 10n], [[key, long(key)]]);
    const changed = ["a", "b", "c", "d", "y", ...keys].map((key) => [key, "new"] as const);
    await write(world, [19n, 20n], [...changed, ["e", null]]);
    await write(world, [30n, null], [["f", "locked"]]);
    await enter(world);
    assert.deepEqual(await finish(world), done);
    for (const key of keys) assert.equal(await get(world, key, 51n), key);
    for (const key of ["c", "d", "e"]) assert.ok((await get(world, key, 51n)) === long(key));
    const others = await Promise.all(["a", "b", "f", "y"].map((key) => get(world, key, 51n)));
    assert.deepEqual(others, ["new", null, null, "new"]);
    assert.equal(await get(world, "c", 50n), "new");
    assert.ok((await finish(world)).regionError?.flashbackNotPrepared);
  }));

test("a prepared region serves only older reads, holds its safe timestamp and keeps its range", () =>
  withStore(options, async (before) => {
    await write(before, [19n, 20n], [["m", "new"]]);
    await enter(before);
    const world = await before.restart((engine) => engine);
    const { store } = world;
    assert.deepEqual(await prepare(world), done);
    const reads = [get(world, "m", 49n), get(world, "m", 50n), get(world, "a", 50n)];
    assert.deepEqual(await Promise.all(reads), ["new", "in flashback", null]);
    const region = regionOf(world, "m");
    const mutations = [{ key: bytes("m") }];
    for (const { regionError } of [
      await call(store, "KvPrewrite", { ...at(world, "m"), startVersion: 40n, mutations }),
      await call(store, "SplitRegion", { ...at(world, "m"), splitKeys: [bytes("m")] }),
      await prepare(world, { startTs: 49n }),
      await finish(world, { startTs: 49n }),
    ]) {
      const expected = { regionId: BigInt(region.id), flashbackStartTs: 50n };
      assert.deepEqual(regionError?.flashbackInProgress, expected);
    }
    // PD does not know the state.
    const { flashbackStartTs: _, ...reported } = region;
    await store.split(reported, [encodeRegionKey("memcomparable", bytes("m"))]);
    await store.merge(regionOf(world, "a"), reported);
    await store.merge(reported, regionOf(world, "z"));
    assert.deepEqual(
      [regionOf(world, "m"), regionOf(world, "z").startKey],
      [region, region.endKey],
    );
    assert.equal((await call(store, "GetStoreSafeTS", {})).safeTs, 49n);
    assert.deepEqual(await finish(world), done);
    assert.equal((await call(store, "GetStoreSafeTS", {})).safeTs, 100n);
  }));

test("a version below the GC safe point is an error, and a later flashback can take over", () =>
  withStore(options, async (world) => {
    await write(world, [19n, 20n], [["m", "new"]]);
    world.moveSafePoint(10n);
    assert.match((await prepare(world, { version: 9n })).error, /below the GC safe point/);
    assert.match((await prepare(world, { version: 50n })).error, /must start after/);
    assert.equal(await get(world, "m", 60n), "new");
    await enter(world);
    assert.match((await finish(world, { endKey: bytes("n") })).error, /a part of/);
    assert.match((await finish(world, { commitTs: 50n })).error, /must commit after/);
    world.moveSafePoint(16n);
    assert.match((await finish(world)).error, /below the GC safe point/);
    const later = { version: 20n, startTs: 60n, commitTs: 61n };
    assert.deepEqual([await prepare(world, later), await finish(world, later)], [done, done]);
    assert.equal(await get(world, "m", 61n), "new");
  }));
