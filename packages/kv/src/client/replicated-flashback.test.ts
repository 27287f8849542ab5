// A flashback on replicated stores, which lose power in both of its phases.

import assert from "node:assert/strict";
import { test } from "node:test";
import { versionKey } from "../core/index.ts";
import { readRegions } from "../store/store.ts";
import { call, contextOf } from "../store/testing/store-world.ts";
import { type ReplicatedCluster, withReplicatedCluster } from "./testing/replicated-cluster.ts";

type Method = "KvPrepareFlashbackToVersion" | "KvFlashbackToVersion";

/** Sends the request to every store until one accepts it, or says that the region has finished. */
async function repeat(cluster: ReplicatedCluster, method: Method, request: object): Promise<void> {
  const { clock } = cluster.world.env;
  for (;;) {
    for (const { id, node, running } of cluster.stores) {
      const [region] = running === null ? [] : await readRegions(node.data);
      if (running === null || region === undefined) continue;
      const context = {
        ...contextOf(region, "v1"),
        peer: { id: BigInt(10 + id), storeId: BigInt(id) },
      };
      const sent = call(running.store, method, { ...request, context });
      const response = await Promise.race([sent, clock.sleep(2_000)]);
      if (response === undefined || response.error !== "") continue;
      if (response.regionError === null || response.regionError.flashbackNotPrepared) return;
    }
    await clock.sleep(200);
  }
}

test("replicated stores: the flashback state reaches a new leader in a snapshot, and a repeat finishes", () =>
  withReplicatedCluster(
    1,
    async (cluster) => {
      cluster.network.isCalm = true;
      const { clock } = cluster.world.env;
      const client = await cluster.connect();
      const keys = Array.from({ length: 600 }, (_, index) => `k${index}`);
      const writeAll = async (value: string) => {
        const txn = await client.begin();
        for (const key of keys) txn.put(key, value);
        await txn.commit();
        await clock.sleep(1_000);
      };
      await writeAll("old");
      const version = await client.timestamp();
      const leader = (await cluster.leader()) ?? assert.fail("no leader");
      const behind = cluster.stores.find((store) => store !== leader) ?? assert.fail();
      const away = cluster.losePower(behind, 30_000);
      await writeAll("new");
      const startTs = await client.timestamp();
      await repeat(cluster, "KvPrepareFlashbackToVersion", { version, startTs });
      await away;
      await clock.sleep(10_000);
      for (const { node } of cluster.stores) {
        assert.equal((await readRegions(node.data))[0]?.flashbackStartTs, startTs);
      }
      await cluster.losePower(leader, 5_000);
      await assert.rejects((await client.begin()).get("k0"), /flashback/);

      const request = { version, startTs, commitTs: await client.timestamp() };
      const second = (await cluster.leader()) ?? assert.fail("no leader");
      const finished = repeat(cluster, "KvFlashbackToVersion", request);
      // The leader loses power once the first page is on its disk.
      const row = versionKey(Buffer.from("k0"), request.commitTs);
      while ((await second.node.data.get("write", row, null)) === null) await clock.sleep(1);
      assert.equal((await readRegions(second.node.data))[0]?.flashbackStartTs, startTs);
      await cluster.losePower(second, 5_000);
      await finished;
      const after = await client.begin();
      const values = await Promise.all(keys.map((key) => after.get(key)));
      assert.deepEqual(new Set(values.map(String)), new Set(["old"]));
      await client.close();
    },
    { logBytesMax: 1_000, entriesKept: 0 },
  ));
