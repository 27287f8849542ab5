// Most of these reads go directly to a store, because a client would hide a rejection by falling
// back to the leader.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Engine } from "../../engine/engine.ts";
import { Op } from "../../proto/kvrpcpb.ts";
import { Tikv } from "../../proto/tikvpb.ts";
import { createHandlerTransport } from "../testing/handler-transport.ts";
import {
  first,
  type ReplicatedCluster,
  type ReplicatedStore,
  silentAddress,
  withReplicatedCluster,
} from "../testing/replicated-cluster.ts";

const key = Buffer.from("k");

function peerOn(store: ReplicatedStore, replicaRead: boolean) {
  const tikv = createHandlerTransport(() => store.running?.routes ?? null)
    .connect("store")
    .client(Tikv);
  const peerId = first.peers.find(({ storeId }) => storeId === store.id)?.id ?? 0;
  const peer = { id: BigInt(peerId), storeId: BigInt(store.id) };
  const regionEpoch = { confVer: 1n, version: 1n };
  const context = { regionId: BigInt(first.id), regionEpoch, peer, replicaRead };
  return { store, peerId, tikv, context, rawGet: () => tikv.RawGet({ context, key }) };
}

async function sceneOf(cluster: ReplicatedCluster) {
  cluster.network.isCalm = true;
  const { clock } = cluster.world.env;
  await clock.sleep(5_000);
  const led = (await cluster.leader()) ?? assert.fail();
  const leader = peerOn(led, false);
  const follower = peerOn(cluster.stores.find((each) => each !== led) ?? assert.fail(), true);
  const commitInOnePhase = (startVersion: bigint) => {
    const mutations = [{ op: Op.put, key, value: Buffer.from("new") }];
    const { context, tikv } = leader;
    return tikv.KvPrewrite({ context, mutations, primaryLock: key, startVersion, tryOnePc: true });
  };
  const slowWrites = (engine: Engine) => {
    const write = engine.write.bind(engine);
    engine.write = (batch, options) => clock.sleep(100).then(() => write(batch, options));
  };
  const client = await cluster.connect();
  return { client, clock, cluster, commitInOnePhase, follower, leader, slowWrites };
}

function check(name: string, body: (scene: Awaited<ReturnType<typeof sceneOf>>) => Promise<void>) {
  test(`follower reads: ${name}`, () =>
    withReplicatedCluster(1, async (cluster) => {
      const scene = await sceneOf(cluster);
      await body(scene);
      await scene.client.close();
    }));
}

check("a write is seen without waiting for a heartbeat, and in a resting group", async (scene) => {
  const { client, clock, follower } = scene;
  for (const [at, pauseMs] of [5, 5, 5, 10_000].entries()) {
    await client.raw.put(key, `${at}`);
    await clock.sleep(pauseMs);
    const startMs = clock.monotonic();
    assert.equal(String((await follower.rawGet()).value), `${at}`);
    assert.ok(clock.monotonic() - startMs < 40);
  }
});

check("a one-phase commit lies after a read that missed it", async (scene) => {
  const { client, follower } = scene;
  // Make the leader sync its max_ts now, so that the read does not trigger it.
  await (await client.begin()).get(key);
  const startTs = await client.timestamp();
  const version = await client.timestamp();
  assert.ok((await follower.tikv.KvGet({ context: follower.context, key, version })).notFound);
  assert.ok((await scene.commitInOnePhase(startTs)).onePcCommitTs > version);
});

check("they wait for a one-phase commit in flight", async (scene) => {
  const { client, clock, cluster } = scene;
  const { context, tikv } = scene.follower;
  await (await client.begin()).get(key);
  for (const { node } of cluster.stores) scene.slowWrites(node.logs);
  const commit = scene.commitInOnePhase(await client.timestamp());
  await clock.sleep(20);
  const read = { context, version: await client.timestamp() };
  const a = Buffer.from("a");
  const z = Buffer.from("z");
  const [one, ...lists] = await Promise.all([
    tikv.KvGet({ ...read, key }),
    tikv.KvBatchGet({ ...read, keys: [z, key, a] }),
    tikv.KvScan({ ...read, startKey: a, limit: 1 }),
    tikv.KvScan({ ...read, startKey: z, endKey: a, limit: 1, reverse: true }),
  ]);
  assert.ok((await commit).onePcCommitTs <= read.version);
  assert.equal(String(one.value), "new");
  for (const { pairs } of lists) assert.equal(String(pairs[0]?.value), "new");
});

check("the leader never shows less than a follower has shown", async (scene) => {
  const { client, clock, follower, leader } = scene;
  await client.raw.put(key, "old");
  await follower.rawGet();
  const { data } = follower.store.node;
  const get = data.get.bind(data);
  data.get = (...asked) => clock.sleep(400).then(() => get(...asked));
  for (let count = 0; count < 6; count++) scene.slowWrites(leader.store.node.data);
  const reading = follower.rawGet();
  await clock.sleep(20);
  const writing = client.raw.put(key, "new");
  assert.equal(String((await reading).value), "new");
  assert.equal(String((await leader.rawGet()).value), "new");
  await writing;
});

check("a peer that is removed during a read does not answer it", async (scene) => {
  const { client, clock, follower, leader } = scene;
  const writer = await client.begin();
  writer.put(key, "there");
  await writer.commit();
  const { data } = follower.store.node;
  const iterate = data.iterate.bind(data);
  data.iterate = (family, options) => {
    const rows = iterate(family, options);
    const next = rows.next.bind(rows);
    // Only the read waits, not the removal.
    data.iterate = iterate;
    rows.next = () => clock.sleep(10_000).then(next);
    return rows;
  };
  const version = await client.timestamp();
  const reading = follower.tikv.KvGet({ context: follower.context, key, version });
  await clock.sleep(500);
  await leader.store.running?.store.applyOperator?.(first, {
    type: "remove",
    peer: follower.peerId,
  });
  assert.ok((await reading).regionError);
});

check("writes, and reads without the flag, are refused", async ({ follower }) => {
  const { context, store, tikv } = follower;
  assert.ok((await tikv.RawPut({ context, key, value: key })).regionError?.notLeader);
  assert.ok((await peerOn(store, false).rawGet()).regionError?.notLeader);
});

check("a client reads at followers, and at the leader when one is cut off", async (scene) => {
  const { client, clock, cluster, follower } = scene;
  const reader = await cluster.connect({ replicaRead: "follower" });
  await client.raw.put(key, "old");
  await follower.rawGet();
  cluster.deaf = follower.store.id;
  await client.raw.put(key, "new");
  let slowCount = 0;
  for (let count = 0; count < 6; count++) {
    const startMs = clock.monotonic();
    assert.equal(String(await reader.raw.get(key)), "new");
    if (clock.monotonic() - startMs > 400) slowCount += 1;
  }
  assert.equal(slowCount, 1, "the follower is tried once, and then avoided");
  await reader.close();
});

check("a client asks again where a follower is that did not answer", async (scene) => {
  const { clock, cluster, follower } = scene;
  const reader = await cluster.connect({ replicaRead: "follower" });
  const isHeldUp = async (): Promise<boolean> => {
    const startMs = clock.monotonic();
    for (let count = 0; count < 4; count++) await reader.raw.get(key);
    return clock.monotonic() - startMs >= 1_000;
  };
  await cluster.announce(follower.store, silentAddress);
  assert.equal(await isHeldUp(), true);
  await cluster.announce(follower.store);
  await clock.sleep(4_000);
  assert.equal(await isHeldUp(), false);
  await reader.close();
});
