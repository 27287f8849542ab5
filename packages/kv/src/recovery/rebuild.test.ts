import assert from "node:assert/strict";
import { test } from "node:test";
import { createWriteBatch } from "../engine/write-batch.ts";
import { readRecords, regionPrefix } from "../pd/records.ts";
import { openAccounts, readBalances, readTotal, total, transfer } from "./testing/bank.ts";
import { type LossyCluster, withLossyCluster } from "./testing/lossy-cluster.ts";
import { offerOfLongKeys } from "./testing/offers.ts";

const dayMs = 86_400_000;

async function allocateId(cluster: LossyCluster, count = 1): Promise<bigint> {
  return (await cluster.pd().reach(({ header, pd }) => pd.AllocID({ header, count }))).id;
}

test("a PD that is rebuilt with a clock that has gone back reuses no ID or timestamp", () =>
  withLossyCluster({ seed: 1, stores: 3 }, async (cluster) => {
    const [restarted = assert.fail()] = cluster.stores;
    const client = await cluster.connect();
    await openAccounts(client);
    await client.regions("transactional").split(["d", "h"]);
    await transfer(cluster.env, client);
    const balances = await readBalances(client);
    // No store learns of these.
    const lastId = await allocateId(cluster, 60_000);
    const lastTimestamp = await client.timestamp();
    await cluster.stopPd();
    await cluster.stop(restarted);
    await cluster.startPd(dayMs);
    cluster.start(restarted);

    const { ranges, rebuild } = await cluster.rebuildPd();
    assert.deepEqual(
      [rebuild?.clusterId, rebuild?.regions, ranges],
      [`${client.clusterId}`, 3, []],
    );
    assert.ok((await allocateId(cluster)) > lastId);
    await cluster.until("the restarted store", () => restarted.store !== null);
    const next = await cluster.connect();
    assert.ok((await next.timestamp()) > lastTimestamp);
    assert.deepEqual(await readBalances(next), balances);
    await next.regions("transactional").split(["j"]);
    await transfer(cluster.env, next);
    assert.equal(await readTotal(next), total);
    await assert.rejects(cluster.plan(), /no recovery is needed/);
    await assert.rejects(cluster.api("v1/recovery/rebuild", { stores: [] }), /it has data/);
  }));

test("a rebuilt PD has the keyspaces, rules, features, safe point and lasting etcd keys", () =>
  withLossyCluster({ seed: 2, stores: 3 }, async (cluster) => {
    const pd = cluster.pd();
    const safePoint = await (await cluster.connect()).timestamp();
    await pd.reach(({ header, pd }) => pd.UpdateGCSafePoint({ header, safePoint }));
    await cluster.api("v2/keyspaces", { name: "shop" });
    await cluster.api("v1/config/rule", { group_id: "pd", id: "far", role: "learner", count: 1 });
    const key = Buffer.from("/tidb/ddl/global_schema_version");
    const put = await pd.reach(({ etcd }) => etcd.Put({ key, value: Buffer.from("57") }));
    const pages = ["v2/keyspaces", "v1/config/rules", "v1/features"];
    const read = () => Promise.all(pages.map((page) => cluster.api(page)));
    const before = await read();
    await cluster.env.clock.sleep(3_500);
    await cluster.stopPd();
    await cluster.stop(...cluster.stores);
    await cluster.startPd();
    for (const store of cluster.stores) cluster.start(store);

    await cluster.rebuildPd();
    assert.deepEqual(await read(), before);
    assert.equal(await (await cluster.connect()).safePoint(), safePoint);
    const { header, kvs } = await cluster.pd().reach(({ etcd }) => etcd.Range({ key }));
    assert.equal(Buffer.from(kvs[0]?.value ?? []).toString(), "57");
    assert.ok((header?.revision ?? 0n) > (put.header?.revision ?? 0n));
  }));

test("stores without a copy of PD's data give it their timestamps and their safe point", () =>
  withLossyCluster({ seed: 3, stores: 3 }, async (cluster) => {
    const client = await cluster.connect();
    const safePoint = await client.timestamp();
    await cluster.pd().reach(({ header, pd }) => pd.UpdateGCSafePoint({ header, safePoint }));
    // A store reads the safe point when it starts.
    await cluster.stop(...cluster.stores);
    for (const store of cluster.stores) cluster.start(store);
    await openAccounts(client);
    await cluster.env.clock.sleep(12_000);
    await cluster.stopPd();
    await cluster.stop(...cluster.stores);
    await cluster.startPd(dayMs);
    for (const store of cluster.stores) {
      const batch = createWriteBatch();
      batch.deleteRange("raft", Buffer.of(0x01, 0x52), Buffer.of(0x01, 0x54));
      await store.node.data.write(batch, { sync: true });
      cluster.start(store);
    }

    assert.equal((await cluster.rebuildPd()).rebuild?.copiedAtMs, null);
    await cluster.until("the stores", () => cluster.stores.every(({ store }) => store !== null));
    const next = await cluster.connect();
    assert.equal(await next.safePoint(), safePoint);
    assert.equal(await readTotal(next), total);
  }));

test("PD is rebuilt only if each store has reported or is named as lost, and not both", () =>
  withLossyCluster({ seed: 4, stores: 4 }, async (cluster) => {
    // The last store has no replica, so only the copy of PD's data tells of it.
    const [alive = assert.fail()] = cluster.stores;
    const [{ peers } = assert.fail()] = await cluster.regions();
    const empty = cluster.stores.filter(({ id }) => peers.every(({ storeId }) => storeId !== id));
    await cluster.env.clock.sleep(3_500);
    await cluster.stopPd();
    await cluster.stop(...empty);
    await cluster.startPd();

    const missing = new RegExp(`no report from store ${empty[0]?.id} \\(store-`);
    assert.match((await cluster.plan()).waitingFor ?? "", missing);
    await assert.rejects(cluster.api("v1/recovery/rebuild", { stores: [] }), missing);
    await assert.rejects(cluster.plan([...empty, alive]), /is not lost/);
    // A new store must not begin another cluster in the empty PD.
    const adding = cluster.addStores(1);
    await cluster.env.clock.sleep(3_000);
    await cluster.rebuildPd(empty);
    await adding;
    for (const store of empty) cluster.start(store);
    await cluster.until("the refusal", () => empty.every(({ failure }) => failure !== ""));
  }));

test("the old PD refuses to serve if it returns after a rebuild", () =>
  withLossyCluster({ seed: 5, stores: 3 }, async (cluster) => {
    const old = cluster.pdNode;
    await cluster.stopPd();
    await cluster.startPd();
    await cluster.rebuildPd();
    await cluster.env.clock.sleep(3_000);
    await cluster.stopPd(old);
    await cluster.startPd();
    await cluster.env.clock.sleep(3_000);
    await assert.rejects(allocateId(cluster), /has been replaced by sampan kv recover/);
  }));

test("a keyspace that is newer than every copy keeps its ID and its keys", () =>
  withLossyCluster({ seed: 6, stores: 3, apiVersion: "v2" }, async (cluster) => {
    for (const name of ["raw", "bank"]) await cluster.api("v2/keyspaces", { name });
    await (await cluster.connect({ keyspace: "raw" })).raw.put("key", "value");
    await openAccounts(await cluster.connect({ keyspace: "bank" }));
    await cluster.stopPd();
    await cluster.startPd();
    const { rebuild } = await cluster.rebuildPd();
    assert.deepEqual(rebuild?.renamedKeyspaces, ["recovered-1", "recovered-2"]);
    assert.equal(await readTotal(await cluster.connect({ keyspace: "recovered-2" })), total);
    assert.equal((await cluster.api<{ id: number }>("v2/keyspaces", { name: "next" })).id, 3);
  }));

test("a store that PD does not know cannot retire it, and calls within a second share a copy", () =>
  withLossyCluster({ seed: 7, stores: 1, placement: { replicas: 1 } }, async (cluster) => {
    const { clusterId } = await cluster.connect();
    const sync = (storeId: number, rebuilds: bigint) => {
      const request = { clusterId, storeId: BigInt(storeId), rebuilds };
      return cluster.pd().reach(({ pd }) => pd.SyncRecovery(request));
    };
    assert.equal((await sync(999, 1n)).copy.length, 0);
    await allocateId(cluster);

    await cluster.stop(...cluster.stores);
    await cluster.env.clock.sleep(1_100);
    const hasKeyspace = async () => Buffer.from((await sync(999, 0n)).copy).includes("shop");
    assert.equal(await hasKeyspace(), false);
    await cluster.api("v2/keyspaces", { name: "shop" });
    assert.equal(await hasKeyspace(), false);
    await cluster.env.clock.sleep(1_100);
    assert.equal(await hasKeyspace(), true);
  }));

test("a rebuild that is interrupted between its batches leaves PD empty, and can be repeated", () =>
  withLossyCluster({ seed: 8, stores: 0 }, async (cluster) => {
    const length = 1_100;
    const rebuild = async (firstId: number) => {
      await cluster.pd().reach(({ pd }) => pd.SyncRecovery(offerOfLongKeys(length, firstId)));
      await cluster.rebuildPd();
    };
    const stored = async () => (await readRecords(cluster.pdNode.data, regionPrefix)).length;
    const served = async () => (await cluster.api<{ count: number }>("v1/regions/count")).count;
    const restart = () => cluster.stopPd(cluster.pdNode).then(() => cluster.startPd());
    void rebuild(10_000).catch(() => undefined);
    await cluster.until("some batches", async () => (await stored()) > length / 4, 1);
    assert.equal(await served(), 0);
    await restart();
    assert.deepEqual([await stored(), await served()], [0, 0]);

    await rebuild(20_000);
    assert.equal(await served(), length);
    await restart();
    assert.deepEqual([await stored(), await served()], [length, length]);
    assert.equal((await (await cluster.connect()).status()).regionCount, length);
  }));
