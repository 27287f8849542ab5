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

test("replicated stores: a follower's full disk stops puts but not deletes, while it is up", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    const client = await cluster.connect();
    const { raw } = client;
    await raw.put("a", "1");
    await clock.sleep(1_000);
    const leader = (await cluster.leader()) ?? assert.fail();
    const follower = cluster.stores.find((store) => store !== leader) ?? assert.fail();
    const setFull = (id: number) => {
      cluster.full = id;
      return clock.sleep(1_000);
    };
    const rejection = { code: "disk-full", message: new RegExp(`store ${follower.id}'s disk`) };
    await setFull(follower.id);
    await assert.rejects(raw.put("b", "1"), rejection);
    await raw.delete("a");
    await setFull(0);
    await raw.put("b", "2");
    await setFull(follower.id);
    const back = cluster.losePower(follower, 20_000);
    await clock.sleep(5_000);
    await raw.put("b", "3");
    await back;
    await client.close();
  }));
