// Oversized requests and a full disk produce errors that name the cause, and lose no data.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { Op } from "../proto/kvrpcpb.ts";
import { RawClient } from "./testing/raw-client.ts";
import { call, contextOf, type StoreWorld, withStore } from "./testing/store-world.ts";

const key = Buffer.from("ra");
const MiB = 1024 * 1024;

function firstContext(world: StoreWorld) {
  const [region] = world.regions();
  assert.ok(region);
  return contextOf(region, world.apiVersion);
}

test("a request that writes more than 8 MiB is refused for good, and one below is taken", () =>
  withStore({ apiVersion: "v2" }, async (world) => {
    const context = firstContext(world);
    const put = (bytes: number) =>
      call(world.store, "RawPut", { context, key, value: Buffer.alloc(bytes) });
    const tooLarge = (await put(8 * MiB)).regionError?.raftEntryTooLarge;
    assert.equal(tooLarge?.regionId, context.regionId);
    assert.ok(Number(tooLarge?.entrySize) > 8 * MiB);
    assert.ok((await call(world.store, "RawGet", { context, key })).notFound);
    assert.equal((await put(8 * MiB - 1000)).regionError, null);
    const name = Buffer.from("xa");
    const prewrite = await call(world.store, "KvPrewrite", {
      context,
      mutations: [{ op: Op.put, key: name, value: Buffer.alloc(9 * MiB) }],
      primaryLock: name,
      startVersion: 5n,
    });
    assert.ok(prewrite.regionError?.raftEntryTooLarge);
    const got = await call(world.store, "KvGet", { context, key: name, version: 9n });
    assert.ok(got.notFound && got.error === null, "no lock is left");
  }));

test("a split that loses its leadership names the region, which BR then looks up", (t) =>
  withStore({ apiVersion: "v2" }, async (world) => {
    // BR names no API version.
    const context = { ...firstContext(world), apiVersion: 0 };
    t.mock.method(world.engine, "write", () => Promise.reject(new IoError("not-leader", "lost")));
    const { regionError } = await call(world.store, "SplitRegion", { context, splitKeys: [key] });
    assert.equal(regionError?.notLeader?.regionId, context.regionId);
  }));

test("on a full disk a transaction still deletes, and what was begun is ended either way", () => {
  let isFull = false;
  return withStore({ isDiskFull: () => isFull }, async (world) => {
    const context = firstContext(world);
    const prewrite = (name: Buffer, startVersion: bigint, more = {}) => {
      const mutations = [{ op: Op.put, key: name, value: name, ...more }];
      const request = { context, mutations, primaryLock: name, startVersion, lockTtl: 3_000n };
      return call(world.store, "KvPrewrite", request);
    };
    const commit = async (name: Buffer, startVersion: bigint) => {
      const request = { context, keys: [name], startVersion, commitVersion: startVersion + 1n };
      return (await call(world.store, "KvCommit", request)).regionError;
    };
    const [a, b, c] = ["a", "b", "c"].map((name) => Buffer.from(name)) as [Buffer, Buffer, Buffer];
    await prewrite(a, 10n);
    await commit(a, 10n);
    await prewrite(b, 20n);
    await prewrite(c, 30n);
    isFull = true;
    assert.ok((await prewrite(key, 40n)).regionError?.diskFull, "short values fill it too");
    assert.equal((await prewrite(a, 50n, { op: Op.del, value: undefined })).regionError, null);
    assert.equal(await commit(a, 50n), null);
    assert.equal(await commit(b, 20n), null);
    const rollback = { context, keys: [c], startVersion: 30n };
    assert.equal((await call(world.store, "KvBatchRollback", rollback)).regionError, null);
    const { pairs } = await call(world.store, "KvScan", { context, version: 99n, limit: 9 });
    assert.deepEqual(
      pairs.map((pair) => String(pair.key)),
      ["b"],
    );
  });
});

test("a full disk refuses what would fill it; reads and deletes go on, and writes come back", () => {
  let isFull = false;
  return withStore({ isDiskFull: () => isFull }, async (world) => {
    const context = firstContext(world);
    const client = new RawClient(world);
    await client.put({ ra: "1", rb: "1" });
    isFull = true;
    const { regionError } = await call(world.store, "RawPut", { context, key, value: key });
    assert.match(regionError?.diskFull?.reason ?? "", /disk is full: free some space/);
    assert.deepEqual(regionError?.diskFull?.storeId, [BigInt(world.store.id)]);
    assert.equal(await client.get("ra"), "1");
    await client.remove("rb");
    isFull = false;
    await client.put({ ra: "2" });
    assert.deepEqual(await client.scan({ start: "", end: "" }, { limit: 9 }), ["ra=2"]);
  });
});
