// Some of these reads go directly to a store, because a client would hide a rejection by falling
// back to the leader.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { loadWindowMs, physicalMs, type Timestamp } from "../../core/index.ts";
import { Op } from "../../proto/kvrpcpb.ts";
import { PD } from "../../proto/pdpb.ts";
import { Tikv } from "../../proto/tikvpb.ts";
import { readRegions } from "../../store/store.ts";
import type { KvClient } from "../client.ts";
import {
  first,
  type ReplicatedCluster,
  type ReplicatedStore,
  withReplicatedCluster,
} from "../testing/replicated-cluster.ts";
import type { StaleSnapshot } from "./stale-snapshot.ts";

const key = Buffer.from("k");
/** Long enough for a round and for the heartbeat that carries the commit index. */
const settleMs = 2_500;

function peerOn(cluster: ReplicatedCluster, store: ReplicatedStore) {
  const address = `store-${store.id}.test:20160`;
  const tikv = cluster.transport().connect(address).client(Tikv);
  const peer = { id: BigInt(10 + store.id), storeId: BigInt(store.id) };
  const regionEpoch = { confVer: 1n, version: 1n };
  const context = { regionId: BigInt(first.id), regionEpoch, peer };
  return {
    address,
    context,
    store,
    tikv,
    safeTs: async () => (await tikv.GetStoreSafeTS({})).safeTs,
    get: (version: Timestamp) => {
      return tikv.KvGet({ context: { ...context, staleRead: true }, key, version });
    },
  };
}

async function put(client: KvClient, entries: Record<string, string>): Promise<Timestamp> {
  const transaction = await client.begin();
  for (const [name, value] of Object.entries(entries)) transaction.put(name, value);
  return (await transaction.commit()) ?? assert.fail();
}

async function valuesOf(snapshot: StaleSnapshot, reverse = false): Promise<string> {
  const values: Buffer[] = [];
  for await (const { value } of snapshot.scan({}, { reverse, pageEntries: 2 })) values.push(value);
  return values.join();
}

async function sceneOf(cluster: ReplicatedCluster) {
  cluster.network.isCalm = true;
  const { clock } = cluster.world.env;
  await clock.sleep(5_000);
  const client = await cluster.connect();
  const oldTs = await put(client, { a: "1", k: "old", z: "3" });
  await clock.sleep(settleMs);
  const led = (await cluster.leader()) ?? assert.fail();
  const leader = peerOn(cluster, led);
  const follower = peerOn(cluster, cluster.stores.find((each) => each !== led) ?? assert.fail());
  let isCut = false;
  /** A client beside the follower. */
  const remote = await cluster.connect(
    { labels: { host: `${follower.store.id}` }, retryTimeoutMs: 3_000 },
    cluster.transport((address) => !isCut || address === follower.address),
  );
  const cutOff = (cut = true): void => {
    isCut = cut;
    cluster.deaf = cut ? follower.store.id : 0;
    cluster.mute = cluster.deaf;
  };
  const prewrite = (startVersion: Timestamp, more: object = {}) => {
    const mutations = [{ op: Op.put, key, value: Buffer.from("new") }];
    const request = { context: leader.context, mutations, primaryLock: key, startVersion };
    return leader.tikv.KvPrewrite({ ...request, lockTtl: 3_000n, ...more });
  };
  return { client, clock, cluster, cutOff, follower, leader, oldTs, prewrite, remote };
}

function check(name: string, body: (scene: Awaited<ReturnType<typeof sceneOf>>) => Promise<void>) {
  test(`stale reads: ${name}`, () =>
    withReplicatedCluster(1, async (cluster) => {
      const scene = await sceneOf(cluster);
      await body(scene);
      await scene.remote.close();
      await scene.client.close();
    }));
}

check("a follower serves up to its safe timestamp, and the leader beyond", async (scene) => {
  const { client, follower, leader, oldTs } = scene;
  assert.equal(`${(await follower.get(oldTs)).value}`, "old");
  assert.equal((await follower.get(oldTs - 1n)).notFound, true);
  const newTs = await put(client, { k: "new" });
  const { regionError } = await follower.get(newTs);
  assert.equal(regionError?.dataIsNotReady?.safeTs, await follower.safeTs());
  assert.equal(`${(await leader.get(newTs)).value}`, "new");
  assert.equal(`${await (await scene.remote.staleSnapshot({ timestamp: newTs })).get("k")}`, "new");
});

check("an idle region advances without Raft messages or log writes", async (scene) => {
  const { clock, cluster, follower } = scene;
  // The leader reports the last write's load, and a window later that the load has ended.
  await clock.sleep(2 * loadWindowMs + 5_000);
  const groups = new Set<number>();
  for (const { running } of cluster.stores) {
    const { store } = running ?? assert.fail();
    const { receive } = store;
    store.receive = (envelope) => {
      groups.add(envelope.group);
      receive(envelope);
    };
  }
  await clock.sleep(10_000);
  assert.deepEqual([...groups], [0]);
  assert.ok(clock.now() - physicalMs(await follower.safeTs()) < 1_500);
  const page = await cluster.pd?.page({ method: "GET", path: "/pd/api/v1/min-resolved-ts" });
  const reported = JSON.parse(page?.body ?? "");
  assert.ok(clock.now() - physicalMs(BigInt(reported.min_resolved_ts)) < 2_500);
  assert.deepEqual(Object.keys(reported.stores_min_resolved_ts), ["1", "2", "3"]);
});

check("the safe timestamp stays below a lock until it commits", async (scene) => {
  const { client, clock, follower, leader } = scene;
  const startVersion = await client.timestamp();
  await scene.prewrite(startVersion);
  const commitVersion = await client.timestamp();
  await clock.sleep(settleMs);
  assert.equal(await follower.safeTs(), startVersion - 1n);
  await leader.tikv.KvCommit({ context: leader.context, keys: [key], startVersion, commitVersion });
  await clock.sleep(settleMs);
  assert.equal(`${(await follower.get(commitVersion)).value}`, "new");
});

check("a late prewrite neither blocks a read nor commits below it", async (scene) => {
  const { client, clock, follower } = scene;
  const startVersion = await client.timestamp();
  await clock.sleep(settleMs);
  const safeTs = await follower.safeTs();
  await scene.prewrite(startVersion, { useAsyncCommit: false });
  await clock.sleep(500);
  assert.equal(`${(await follower.get(safeTs)).value}`, "old");
  const mutations = [{ op: Op.put, key: Buffer.from("other"), value: key }];
  const { onePcCommitTs } = await scene.prewrite(startVersion, { mutations, tryOnePc: true });
  assert.ok(onePcCommitTs > safeTs);
});

check("the safe timestamp stays below a one-phase commit in flight", async (scene) => {
  const { client, clock, cluster, follower } = scene;
  for (const { node } of cluster.stores) {
    const write = node.logs.write.bind(node.logs);
    node.logs.write = (batch, options) => clock.sleep(3_000).then(() => write(batch, options));
  }
  const committing = scene.prewrite(await client.timestamp(), { tryOnePc: true });
  await clock.sleep(settleMs);
  const safeTs = await follower.safeTs();
  assert.ok(safeTs < (await committing).onePcCommitTs);
});

check("a follower waits until it has applied the leader's index", async (scene) => {
  const { client, clock, follower } = scene;
  const { data } = follower.store.node;
  const write = data.write.bind(data);
  data.write = (batch, options) => clock.sleep(2 * settleMs).then(() => write(batch, options));
  const newTs = await put(client, { k: "new" });
  await clock.sleep(settleMs);
  assert.ok((await follower.get(newTs)).regionError?.dataIsNotReady);
  await clock.sleep(2 * settleMs);
  assert.equal(`${(await follower.get(newTs)).value}`, "new");
});

check("a deposed leader does not advance", async ({ client, clock, cluster, leader }) => {
  await clock.sleep(5_000);
  cluster.deaf = leader.store.id;
  cluster.mute = leader.store.id;
  await clock.sleep(5_000);
  const newTs = await put(client, { k: "new" });
  await clock.sleep(settleMs);
  assert.ok((await leader.safeTs()) < newTs);
});

check(
  "an abandoned lock is resolved without a reader, but not while its client may be retrying",
  async (scene) => {
    const { client, clock, follower } = scene;
    const startVersion = await client.timestamp();
    await scene.prewrite(startVersion);
    await clock.sleep(85_000);
    assert.ok((await follower.safeTs()) < startVersion);
    await clock.sleep(10_000);
    assert.equal(`${(await follower.get(startVersion + 1n)).value}`, "old");
  },
);

check("a client that is cut off keeps reading, also after its writes failed", async (scene) => {
  const { client, clock, remote } = scene;
  await client.regions("transactional").split(["b", "m"]);
  await clock.sleep(2 * settleMs);
  assert.equal(await valuesOf(await remote.staleSnapshot()), "1,old,3");
  scene.cutOff();
  await put(client, { k: "new" });
  await assert.rejects(put(remote, { k: "lost" }), { code: "unavailable" });
  await clock.sleep(70_000);
  const startMs = clock.monotonic();
  const snapshot = await remote.staleSnapshot();
  assert.equal(await valuesOf(snapshot, true), "3,old,1");
  assert.equal(`${await snapshot.getMany(["z", "missing", "k"])}`, "3,,old");
  assert.ok(clock.monotonic() - startMs < 100);
  await assert.rejects(remote.staleSnapshot({ maxStalenessMs: 10_000 }), { code: "unavailable" });
  const tooNew = await remote.staleSnapshot({ timestamp: snapshot.readTs + 1n });
  await assert.rejects(tooNew.get("k"), { code: "unavailable" });
  scene.cutOff(false);
  assert.equal(await valuesOf(await remote.staleSnapshot({ maxStalenessMs: 10_000 })), "1,new,3");
  await clock.sleep(10_000);
  assert.equal(await valuesOf(await remote.staleSnapshot()), "1,new,3");
});

check("a client that is cut off finds the region that its own was merged into", async (scene) => {
  const { client, clock, cluster, remote } = scene;
  await client.regions("transactional").split(["b"]);
  await clock.sleep(2 * settleMs);
  assert.equal(await valuesOf(await remote.staleSnapshot()), "1,old,3");
  const { data } = scene.leader.store.node;
  const regions = await readRegions(data);
  const source = regions.find(({ id }) => id !== first.id) ?? assert.fail();
  const target = regions.find(({ id }) => id === first.id) ?? assert.fail();
  for (const { running } of cluster.stores) await running?.store.merge(source, target);
  await clock.sleep(settleMs);
  assert.equal((await readRegions(data)).length, 1);
  scene.cutOff();
  assert.equal(`${await (await remote.staleSnapshot()).get("a")}`, "1");
});

check("a leader that cannot reach PD returns a region error", async (scene) => {
  const { clock, cluster, leader, oldTs } = scene;
  const pd = cluster.pd ?? assert.fail();
  await Promise.all(cluster.stores.map((store) => cluster.losePower(store, 100)));
  pd.safePoint = () => Promise.reject(new IoError("busy", "PD is unreachable"));
  await clock.sleep(2 * settleMs);
  const led = (await cluster.leader()) ?? leader.store;
  const { regionError } = await peerOn(cluster, led).get(oldTs);
  assert.match(regionError?.message ?? "", /PD is unreachable/);
});

check("a client uses other replicas while its nearest is down", async (scene) => {
  const { client, clock, cluster, follower, remote } = scene;
  await remote.staleSnapshot();
  const restarting = cluster.losePower(follower.store, 10_000);
  const newTs = await put(client, { k: "new" });
  await clock.sleep(settleMs);
  assert.equal(`${await (await remote.staleSnapshot()).get("k")}`, "new");
  await restarting;
  assert.equal(await follower.safeTs(), 0n);
  await clock.sleep(2 * settleMs);
  assert.equal(`${(await follower.get(newTs)).value}`, "new");
});

check("a read below the GC safe point fails, also after a restart", async (scene) => {
  const { client, clock, cluster, follower, oldTs, remote } = scene;
  const snapshot = await remote.staleSnapshot({ timestamp: oldTs });
  assert.equal(`${await snapshot.get("k")}`, "old");
  const safePoint = await put(client, { k: "new" });
  const pd = cluster.transport().connect("pd.test:2379").client(PD);
  await pd.UpdateGCSafePoint({ header: { clusterId: client.clusterId }, safePoint });
  await clock.sleep(15_000);
  scene.cutOff();
  await assert.rejects(snapshot.get("k"), { code: "too-old" });
  await assert.rejects(valuesOf(snapshot), { code: "too-old" });
  scene.cutOff(false);
  await cluster.losePower(follower.store, 100);
  await clock.sleep(2 * settleMs);
  assert.match((await follower.get(oldTs)).error?.abort ?? "", /below the GC safe point/);
});

check("a GC request raises the safe point only if it is accepted", async (scene) => {
  const { client, follower, leader, oldTs } = scene;
  const safePoint = await client.timestamp();
  assert.ok((await follower.tikv.KvGC({ context: follower.context, safePoint })).regionError);
  assert.equal(`${(await follower.get(oldTs)).value}`, "old");
  await leader.tikv.KvGC({ context: leader.context, safePoint });
  assert.match((await leader.get(oldTs)).error?.abort ?? "", /below the GC safe point/);
});

check("bad options are refused", async ({ client }) => {
  const timestamp = await client.timestamp();
  await assert.rejects(client.staleSnapshot({ timestamp: timestamp * 2n }), /in the future/);
  await assert.rejects(client.staleSnapshot({ timestamp: 0n }), RangeError);
  await assert.rejects(client.staleSnapshot({ maxStalenessMs: Number.NaN }), RangeError);
  await assert.rejects(client.staleSnapshot({ timestamp, maxStalenessMs: 1 }), /not both/);
});
