// The errors that clients get when regions split, and what destroying a range deletes.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  first,
  type ReplicatedStore,
  withReplicatedCluster,
} from "../client/testing/replicated-cluster.ts";
import { encodeRegionKey } from "../core/index.ts";
import { keysOf } from "../multiraft/testing/failing-node.ts";
import { RawClient } from "./testing/raw-client.ts";
import { call, contextOf, type StoreWorld, withStore } from "./testing/store-world.ts";

const [a, m, z] = ["ra", "rm", "rz"].map((key) => Buffer.from(key)) as [Buffer, Buffer, Buffer];

function firstContext(world: StoreWorld) {
  const [region] = world.regions();
  assert.ok(region);
  return contextOf(region, world.apiVersion);
}

test("a split is reported, survives, and repeated changes nothing", async () => {
  await withStore({}, async (world) => {
    const context = firstContext(world);
    const request = { context, splitKeys: [z, m, m], isRawKv: true };
    const { regions } = await call(world.store, "SplitRegion", request);
    const starts = regions.map(({ startKey }) => Buffer.from(startKey).toString());
    assert.deepEqual(starts, ["", "rm", "rz"]);
    assert.equal(new Set(regions.flatMap(({ peers }) => peers.map(({ id }) => id))).size, 3);

    await new RawClient(world).split(["rm", "rz"]);
    assert.equal(world.regions().length, 3);
    const after = await world.restart((engine) => engine.crash(world.world.env.random));
    await new RawClient(after).put({ rn: "1" });
    assert.equal(after.regions().length, 3);
  });
});

test("of two concurrent splits, the later one gets the first one's result", async () => {
  await withStore({}, async (world) => {
    const context = firstContext(world);
    const split = (key: Buffer) =>
      call(world.store, "SplitRegion", { context, splitKeys: [key], isRawKv: true });
    const [first, second] = await Promise.all([split(m), split(z)]);
    assert.equal(first.regions.length, 2);
    assert.equal(second.regionError?.epochNotMatch?.currentRegions.length, 2);
  });
});

test("a request from before a split gets all parts, and a wrong key or store its own error", async () => {
  await withStore({}, async (world) => {
    const context = firstContext(world);
    await new RawClient(world).split(["rm"]);
    const put = async (more: object) => {
      const answer = await call(world.store, "RawPut", { context, key: a, value: a, ...more });
      return answer.regionError;
    };
    assert.equal((await put({}))?.epochNotMatch?.currentRegions.length, 2);
    assert.ok((await put({ context: firstContext(world) }))?.keyNotInRegion);
    assert.ok((await put({ context: null }))?.storeNotMatch);
    assert.ok((await put({ context: { ...context, regionId: 99n } }))?.regionNotFound);
  });
});

test("a destroyed range is gone in all regions, and needs both its ends", async () => {
  for (const apiVersion of ["v1", "v2"] as const) {
    await withStore({ apiVersion }, async (world) => {
      const client = new RawClient(world);
      await client.put({ ra: "1", rn: "2", rz: "3" });
      await client.split(["rm"]);
      const context = firstContext(world);
      const open = await call(world.store, "UnsafeDestroyRange", { context, startKey: a });
      assert.match(open.error, /needs a start and an end/);
      const reversed = { context, startKey: z, endKey: a };
      assert.match(
        (await call(world.store, "UnsafeDestroyRange", reversed)).error,
        /before its start/,
      );
      await call(world.store, "UnsafeDestroyRange", { context, startKey: a, endKey: z });
      assert.deepEqual(await client.scan({ start: "", end: "" }, { limit: 9 }), ["rz=3"]);
    });
  }
});

test("no region is split within a key, whatever bytes the placement driver is given", async () => {
  await withStore({}, async (world) => {
    const context = firstContext(world);
    const scan = { context, version: 9n, limit: 9 };
    await call(world.store, "KvScan", scan);
    const [region] = world.regions();
    assert.ok(region);
    await world.store.split(region, [m, encodeRegionKey("memcomparable", z)]);
    assert.equal(world.regions().length, 2);
    const answer = await call(world.store, "KvScan", {
      ...scan,
      context: firstContext(world),
      startKey: z,
    });
    assert.equal(answer.regionError, null);
  });
});

test("a follower applies earlier writes before it destroys a range, or reports that it cannot", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    await clock.sleep(5_000);
    const leader = (await cluster.leader()) ?? assert.fail();
    const follower = cluster.stores.find((each) => each !== leader) ?? assert.fail();
    const storeOf = ({ running }: ReplicatedStore) => running?.store ?? assert.fail();
    const peers = first.peers.filter(({ storeId }) => storeId === leader.id);
    const context = contextOf({ ...first, peers }, "v1");
    const put = (key: Buffer) => call(storeOf(leader), "RawPut", { context, key, value: key });
    const destroy = async (store: ReplicatedStore) =>
      (await call(storeOf(store), "UnsafeDestroyRange", { startKey: a, endKey: z })).error;
    await put(z);
    await clock.sleep(2_000);
    cluster.deaf = follower.id;
    assert.equal((await put(m)).regionError, null);
    const errors = Promise.all(cluster.stores.map(destroy));
    await clock.sleep(300);
    cluster.deaf = 0;
    assert.deepEqual(await errors, ["", "", ""]);
    await Promise.all(cluster.stores.map((store) => cluster.losePower(store, 100)));
    await clock.sleep(5_000);
    for (const { node } of cluster.stores) assert.deepEqual(await keysOf(node), ["rz"]);

    cluster.deaf = follower.id;
    await clock.sleep(5_000);
    assert.match(await destroy(follower), /region 4 has not caught up/);
  }));
