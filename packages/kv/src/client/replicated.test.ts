// A client's view of three stores that replicate its keys.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Tikv } from "../proto/tikvpb.ts";
import { createHandlerTransport } from "./testing/handler-transport.ts";
import { first, withReplicatedCluster } from "./testing/replicated-cluster.ts";

test("replicated stores: a committed transaction is visible whichever store leads", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const client = await cluster.connect();
    const transaction = await client.begin();
    transaction.put("a", "1");
    await transaction.commit();
    for (let round = 0; round < 3; round++) {
      const leader = await cluster.leader();
      assert.ok(leader !== null);
      const back = cluster.losePower(leader, 5_000);
      assert.equal(String(await (await client.begin()).get("a")), "1");
      await back;
    }
    await client.close();
  }));

test("replicated stores: a removed peer does not serve reads that waited for a write", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    const client = await cluster.connect();
    const writer = await cluster.connect();
    const write = async (value: string) => {
      const transaction = await writer.begin();
      transaction.put("k", value);
      await transaction.commit();
    };
    await write("old");
    // Let PD record the leader, and let the leader acquire a lease.
    await clock.sleep(2_000);
    const old = (await cluster.leader()) ?? assert.fail();
    await (await client.begin()).get("k");
    // The write is sent, but no response returns.
    cluster.deaf = old.id;
    const writing = write("new").catch(() => undefined);
    await clock.sleep(20);
    const reader = await client.begin();
    const seen = reader.get("k");
    await clock.sleep(20);
    cluster.mute = old.id;
    await clock.sleep(3_000);
    const next = (await cluster.leader()) ?? assert.fail();
    assert.notEqual(next.id, old.id);
    const peer = first.peers.find(({ storeId }) => storeId === old.id)?.id ?? 0;
    await next.running?.store.applyOperator?.(first, { type: "remove", peer });
    await writing;
    assert.equal(String(await seen), String(await reader.get("k")));
    for (const each of [client, writer]) await each.close();
  }));

test("replicated stores: all writes survive a simultaneous power loss at any time", () =>
  withReplicatedCluster(1, async (cluster) => {
    const { clock, random } = cluster.world.env;
    const client = await cluster.connect();
    for (let round = 0; round < 30; round++) {
      await client.raw.put("k", `${round}`);
      await clock.sleep(random.int(2) * random.int(2_500));
      await Promise.all(cluster.stores.map((store) => cluster.losePower(store, 100)));
      assert.equal(String(await client.raw.get("k")), `${round}`);
    }
    await client.close();
  }));

test("replicated stores: a write fails with a reason until the quorum is back", () =>
  withReplicatedCluster(1, async (cluster) => {
    const client = await cluster.connect();
    await client.raw.put("k", "before");
    await cluster.world.env.clock.sleep(2_000);
    const leader = await cluster.leader();
    const others = cluster.stores.filter((store) => store !== leader);
    const back = Promise.all(others.map((store) => cluster.losePower(store, 120_000)));
    await assert.rejects(client.raw.put("other", "1"), {
      code: "unavailable",
      message: /needs more than half of its 3 stores/,
    });
    await back;
    assert.equal(String(await client.raw.get("k")), "before");
    await client.close();
  }));

test("replicated stores: a write to a partitioned leader is retried at the new one", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    const client = await cluster.connect();
    await clock.sleep(4_000);
    // With a fresh lease the leader accepts the next write without contacting its peers.
    await client.raw.put("k", "old");
    const old = (await cluster.leader()) ?? assert.fail();
    cluster.deaf = old.id;
    cluster.mute = old.id;
    const written = client.raw.put("k", "new").then(() => "written");
    assert.equal(await Promise.race([written, clock.sleep(5_000)]), "written");
    assert.equal(String(await client.raw.get("k")), "new");
    await client.close();
  }));

test("replicated stores: a leader transfer does not return busy, which client-rust would not retry", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    await cluster.world.env.clock.sleep(4_000);
    const { id, running } = (await cluster.leader()) ?? assert.fail();
    // The transferee receives no messages, so the transfer stays in progress.
    cluster.deaf = (id % 3) + 1;
    await running?.store.applyOperator?.(first, { type: "hand-over", peer: 10 + cluster.deaf });
    const store = createHandlerTransport(() => running?.routes ?? null).connect("leader");
    const peer = { id: BigInt(10 + id), storeId: BigInt(id) };
    const context = { regionId: BigInt(first.id), regionEpoch: { confVer: 1n, version: 1n }, peer };
    const key = Buffer.from("k");
    const { regionError } = await store.client(Tikv).RawPut({ context, key, value: key });
    assert.ok(regionError?.notLeader, regionError?.message);
  }));
