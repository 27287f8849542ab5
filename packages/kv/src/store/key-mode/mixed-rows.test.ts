// Checks that raw and transactional requests leave each other's rows alone in a cluster with both.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  first,
  type ReplicatedCluster,
  withReplicatedCluster,
} from "../../client/testing/replicated-cluster.ts";
import { dataKey, type KeyMode, versionKey } from "../../core/index.ts";
import type { Family } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { page } from "../../pd/testing/page.ts";
import { putStoreRecord } from "../store-records.ts";
import { call, contextOf } from "../testing/store-world.ts";
import { mixedBoundaries } from "./mixed-boundaries.ts";

const long = "v".repeat(1_000);
const range = { startKey: Buffer.from("a"), endKey: Buffer.from("z") };
const rawCounts = { raw: 300, transactional: 1 };

/** Commits the key `b`, adds raw keys from `c0` on, and restarts the stores as in an upgrade. */
async function mix(cluster: ReplicatedCluster, kind: KeyMode, family: Family = "default") {
  cluster.network.isCalm = true;
  const { clock } = cluster.world.env;
  const client = await cluster.connect();
  const transaction = await client.begin();
  transaction.put("b", long);
  await transaction.commit();
  await clock.sleep(5_000);
  for (const { id, node } of cluster.stores) {
    const batch = createWriteBatch();
    for (let n = 0; n < rawCounts[kind]; n++)
      batch.put(family, Buffer.from(`zc${n}`), Buffer.of(1));
    putStoreRecord(batch, { id, apiVersion: "v1", mode: "raw" });
    await node.data.write(batch, { sync: true });
  }
  await Promise.all(cluster.stores.map((store) => cluster.losePower(store, 10)));
  await clock.sleep(10_000);
  const read = async () => (await (await client.begin()).get("b"))?.toString();
  assert.equal(await read(), long);
  const store = (await cluster.leader())?.running?.store ?? assert.fail();
  const peers = first.peers.filter(({ storeId }) => storeId === store.id);
  const context = contextOf({ ...first, peers }, "v1");
  const rawKeys = async (cf: string) => {
    const { kvs } = await call(store, "RawScan", { context, cf, limit: 1_000 });
    return kvs.map(({ key }) => key);
  };
  return { client, clock, cluster, context, rawKeys, read, store };
}

for (const kind of ["transactional", "raw"] as const) {
  const check = (name: string, body: (mixed: Awaited<ReturnType<typeof mix>>) => Promise<void>) =>
    test(`mostly ${kind}: ${name}`, () =>
      withReplicatedCluster(1, async (cluster) => {
        const mixed = await mix(cluster, kind);
        await body(mixed);
        await mixed.client.close();
      }));

  check(
    "a raw range deletion skips transactions",
    async ({ client, context, rawKeys, read, store }) => {
      await client.raw.put(versionKey(Buffer.from("lookalike"), 1n).subarray(1), "raw");
      const key = Buffer.from("pending");
      const mutations = [{ key, value: Buffer.from(long) }];
      await call(store, "KvPrewrite", { context, mutations, primaryLock: key, startVersion: 5n });
      for (const [cf, left] of Object.entries({ lock: 1, write: 1, default: 2 })) {
        await call(store, "RawDeleteRange", { context, cf, ...range });
        assert.equal((await rawKeys(cf)).length, left, cf);
      }
      assert.equal(await read(), long);
    },
  );

  for (const method of ["KvDeleteRange", "UnsafeDestroyRange"] as const) {
    check(`${method} skips raw keys`, async ({ context, rawKeys, read, store }) => {
      await call(store, method, { context, ...range });
      assert.equal((await rawKeys("default")).length, rawCounts[kind]);
      assert.equal(await read(), undefined);
    });
  }

  check("raw writes change a transaction only to remove a stray", async (mixed) => {
    const { client, clock, context, rawKeys, read, store } = mixed;
    const [key = assert.fail()] = await rawKeys("default");
    const refusal = /belongs to a transaction/;
    await assert.rejects(client.raw.put(key, "1"), refusal);
    await assert.rejects(client.raw.batchDelete(["c0", key]), refusal);
    const swap = { context, key, previousValue: Buffer.from(long) };
    assert.match((await call(store, "RawCompareAndSwap", swap)).error, refusal);
    const version = { context, cf: "write", key: (await rawKeys("write"))[0] };
    assert.match((await call(store, "RawPut", version)).error, /transaction/);
    assert.equal(await read(), long);

    assert.match((await call(store, "RawDelete", version)).error, kind === "raw" ? /^$/ : refusal);
    await client.raw.delete(kind === "raw" ? key : "c0");
    await clock.sleep(10_000);
    await assert.rejects(kind === "raw" ? read() : client.raw.get("c0"), /this cluster keeps/);
  });

  check("regions split where transactions can follow", async ({ clock, cluster, read, store }) => {
    const pd = cluster.pd ?? assert.fail();
    await store.halve?.(first);
    await clock.sleep(5_000);
    assert.equal(Object((await page(pd, "GET regions"))[1]).count, 2);
    assert.equal(await read(), long);
  });
}

for (const family of ["lock", "write"] as const) {
  test(`a raw key in the family ${family} stays, and blocks no transactional request`, () =>
    withReplicatedCluster(1, async (cluster) => {
      const { client, clock, context, rawKeys, store } = await mix(
        cluster,
        "transactional",
        family,
      );
      const version = await client.timestamp();
      await clock.sleep(30_000);
      // A stale read shows that the resolved timestamp advances.
      for (const staleRead of [false, true]) {
        const scan = { context: { ...context, staleRead }, version, limit: 9 };
        const { pairs, regionError } = await call(store, "KvScan", scan);
        assert.deepEqual(
          [regionError, pairs.map(({ key }) => `${Buffer.from(key)}`)],
          [null, ["b"]],
        );
      }
      const found = await call(store, "KvScanLock", { context, maxVersion: version });
      assert.deepEqual([found.regionError, found.error, found.locks], [null, null, []]);
      assert.deepEqual((await rawKeys(family)).at(-1), Buffer.from("c0"));
      await client.close();
    }));
}

test("a region with an unencoded boundary splits at any raw key, but not between versions", () => {
  const key = Buffer.from("m");
  const keys = [key, versionKey(key, 1n).subarray(1)];
  const encoded = dataKey(key).subarray(1);
  assert.deepEqual(mixedBoundaries(first, keys), [encoded, encoded]);
  assert.deepEqual(mixedBoundaries({ ...first, ...range }, keys), [key, encoded]);
  assert.deepEqual(mixedBoundaries({ ...first, endKey: encoded }, [key]), []);
});
