// Stores and PD members that start from an old copy of their disk.

import assert from "node:assert/strict";
import { test } from "node:test";
import { openPdClient } from "./pd-client.ts";
import { type PdCluster, withPdCluster } from "./testing/pd-cluster.ts";
import { type ReplicatedCluster, withReplicatedCluster } from "./testing/replicated-cluster.ts";

const refusal = { code: "stale-disk", message: /is an old copy.*sampan kv cluster remove/ };

/** A follower acknowledges a write, and after a delay its disk is replaced by a copy without it. */
async function rollBackFollower(cluster: ReplicatedCluster, afterMs: number) {
  cluster.network.isCalm = true;
  const { clock } = cluster.world.env;
  const client = await cluster.connect();
  await client.raw.put("k", "old");
  await clock.sleep(9_000 - clock.monotonic());
  const leader = await cluster.leader();
  const follower = cluster.stores.find((store) => store !== leader) ?? assert.fail();
  const restore = await follower.node.backUp();
  await client.raw.put("k", "new");
  await client.close();
  await clock.sleep(afterMs);
  restore();
  return follower;
}

test("old disk: a store never starts, even without a message from a leader", () =>
  withReplicatedCluster(1, async (cluster) => {
    const follower = await rollBackFollower(cluster, 2_100);
    cluster.deaf = follower.id;
    for (let tries = 0; tries < 5; tries++) {
      await assert.rejects(cluster.losePower(follower, 0), refusal);
    }
  }));

test("old disk: a copy too recent for PD to detect stops permanently at the leader's heartbeat", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.world.expectError(/lacks acknowledged entries/);
    const follower = await rollBackFollower(cluster, 50);
    await cluster.losePower(follower, 0);
    await assert.rejects(follower.running?.ended ?? assert.fail(), refusal);
    await assert.rejects(cluster.losePower(follower, 0), refusal);
  }));

test("old disk: a PD member stops permanently at the leader's heartbeat", () =>
  withPdCluster(1, async (cluster) => {
    const { env } = cluster.world;
    cluster.world.expectError(/lacks acknowledged entries/);
    await cluster.start(["pd-1", "pd-2", "pd-3"]);
    await env.clock.sleep(5_000);
    const follower = cluster.members.find((each) => each !== cluster.leader) ?? assert.fail();
    const restore = await follower.node.backUp();
    const link = openPdClient(env, cluster.transport(), cluster);
    await link.reach(({ header, pd }) => pd.AllocID({ header, count: 1 }));
    link.close();
    await env.clock.sleep(100);
    restore();
    await cluster.losePower(follower, 0);
    await env.clock.sleep(3_000);
    assert.match(follower.member?.failure ?? "", refusal.message);
    await assert.rejects(cluster.losePower(follower, 0), refusal);
  }));

async function allocateId(cluster: PdCluster): Promise<bigint> {
  const link = openPdClient(cluster.world.env, cluster.transport(), cluster);
  const { id } = await link.reach(({ header, pd }) => pd.AllocID({ header, count: 1 }));
  link.close();
  return id;
}

/** Stops all members after a commit that `laggard` lacks. `restore` takes it from `follower` too. */
async function stopAfterCommit(cluster: PdCluster, copyAgeMs: number) {
  const { clock } = cluster.world.env;
  await cluster.start(["pd-1", "pd-2", "pd-3"]);
  await clock.sleep(5_000);
  const leader = cluster.leader ?? assert.fail();
  const [follower, laggard] = cluster.members.filter((each) => each !== leader);
  assert.ok(follower && laggard);
  const restore = await follower.node.backUp();
  await clock.sleep(copyAgeMs);
  cluster.stop(laggard);
  const id = await allocateId(cluster);
  cluster.stop(leader);
  cluster.stop(follower);
  return { clock, follower, id, laggard, leader, restore };
}

test("old disk: a PD member elects no leader that lacks a commit, and votes again once it has it", () =>
  withPdCluster(1, async (cluster) => {
    const { clock, follower, id, laggard, leader, restore } = await stopAfterCommit(cluster, 3_500);
    restore();
    for (let restarts = 0; restarts < 2; restarts++) {
      await Promise.all([cluster.losePower(follower, 0), cluster.losePower(laggard, 0)]);
      await clock.sleep(30_000);
      assert.equal(cluster.leader?.name, undefined);
    }
    await cluster.losePower(leader, 0);
    await clock.sleep(5_000);
    cluster.stop(leader);
    await cluster.losePower(follower, 0);
    assert.ok((await allocateId(cluster)) > id);
  }));

test("old disk: a copy too recent to detect loses no commit if all PD members start", () =>
  withPdCluster(1, async (cluster) => {
    const { follower, id, laggard, leader, restore } = await stopAfterCommit(cluster, 0);
    restore();
    await Promise.all([cluster.losePower(follower, 0), cluster.losePower(laggard, 0)]);
    await cluster.losePower(leader, 2_500);
    assert.ok((await allocateId(cluster)) > id);
  }));

test("old disk: two PD members with their own disks serve after a power loss without the third", () =>
  withPdCluster(1, async (cluster) => {
    const { follower, id, laggard } = await stopAfterCommit(cluster, 3_500);
    await Promise.all([cluster.losePower(follower, 0), cluster.losePower(laggard, 0)]);
    assert.ok((await allocateId(cluster)) > id);
  }));

test("old disk: PD serves from the newest copy if all members return to copies of different ages", () =>
  withPdCluster(1, async (cluster) => {
    await cluster.start(["pd-1", "pd-2", "pd-3"]);
    const restores = [];
    let id = 0n;
    for (const { node } of cluster.members) {
      if (restores.length === 2) id = await allocateId(cluster);
      await cluster.world.env.clock.sleep(5_000);
      restores.push(await node.backUp());
    }
    for (const restore of restores) restore();
    await Promise.all(cluster.members.map((member) => cluster.losePower(member, 0)));
    assert.ok((await allocateId(cluster)) > id);
  }));
