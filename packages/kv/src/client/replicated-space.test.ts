// Every replica frees its space, and none is sent more data than its disk can take.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Engine, Family } from "../engine/engine.ts";
import { ReplicatedCluster, withReplicatedCluster } from "./testing/replicated-cluster.ts";

async function bytesOf(engine: Engine, family: Family): Promise<number> {
  const all = { lower: Buffer.alloc(0), upper: null, reverse: false, snapshot: null };
  const rows = engine.iterate(family, all);
  let bytes = 0;
  while (await rows.next()) bytes += rows.value.length;
  rows.close();
  return bytes;
}

test("replicated stores: expired values leave the data and the log of every replica", async () => {
  const world = createSimulatedWorld(1);
  const cluster = new ReplicatedCluster(world, "v1ttl");
  cluster.network.isCalm = true;
  const run = async () => {
    await cluster.start();
    const client = await cluster.connect();
    await client.raw.put("brief", Buffer.alloc(200_000), { ttlSeconds: 5 });
    await client.raw.put("lasting", "1", { ttlSeconds: 3_600 });
    await world.env.clock.sleep(1_000);
    for (const { node } of cluster.stores) {
      assert.ok((await bytesOf(node.data, "default")) > 200_000);
      assert.ok((await bytesOf(node.logs, "raft")) > 200_000);
    }
    await world.env.clock.sleep(30_000);
    for (const { node } of cluster.stores) {
      assert.ok((await bytesOf(node.data, "default")) < 100);
      assert.ok((await bytesOf(node.logs, "raft")) < 1_000);
    }
    await cluster.losePower((await cluster.leader()) ?? assert.fail(), 1_000);
    assert.equal(String(await client.raw.get("lasting")), "1");
    await client.close();
    await cluster.close();
  };
  await world.drive(run());
});

test("replicated stores: a full minority gives up its leader and gets no data, and writes go on", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    const client = await cluster.connect();
    await client.raw.put("a", "1");
    await clock.sleep(1_000);
    const full = (await cluster.leader()) ?? assert.fail();
    cluster.full = [full.id];
    await client.raw.put("a", "x".repeat(10_000));
    await clock.sleep(2_000);
    assert.notEqual(await cluster.leader(), full);
    await client.raw.put("b", "x".repeat(10_000));
    await clock.sleep(5_000);
    assert.ok((await bytesOf(full.node.logs, "raft")) < 10_000);
    cluster.full = [];
    await clock.sleep(2_000);
    assert.ok((await bytesOf(full.node.data, "default")) > 10_000);
    await client.close();
  }));

test("replicated stores: a quorum that needs a full disk stops puts but not deletes", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    const client = await cluster.connect();
    const { raw } = client;
    for (const key of ["a", "b"]) await raw.put(key, "1");
    await clock.sleep(1_000);
    const leader = await cluster.leader();
    const [one = assert.fail(), other = assert.fail()] = cluster.stores.filter(
      (each) => each !== leader,
    );
    const rejection = { code: "disk-full", message: new RegExp(`store ${one.id}'s disk`) };
    cluster.full = [one.id, other.id];
    await clock.sleep(1_000);
    await assert.rejects(raw.put("c", "1"), rejection);
    await raw.delete("a");
    await clock.sleep(1_000);
    for (const { node } of [one, other]) assert.equal(await bytesOf(node.data, "default"), 1);

    cluster.full = [one.id];
    await clock.sleep(1_000);
    await raw.delete("b");
    const back = cluster.losePower(other, 20_000);
    await clock.sleep(8_000);
    await assert.rejects(raw.put("c", "1"), rejection);
    await raw.delete("b");
    await back;
    await client.close();
  }));
