// A store that has missed the split of a region, or the removal of its peer.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  first,
  type ReplicatedCluster,
  type ReplicatedStore,
  withReplicatedCluster,
} from "../../client/testing/replicated-cluster.ts";
import { logLimitsDefault } from "../../multiraft/long-logs.ts";
import { readRegions } from "../store-records.ts";

const storeOf = ({ running }: ReplicatedStore) => running?.store ?? assert.fail();

async function setUp(cluster: ReplicatedCluster) {
  cluster.network.isCalm = true;
  const client = await cluster.connect();
  await client.raw.put("key", "value");
  await cluster.world.env.clock.sleep(1_000);
  const leader = (await cluster.leader()) ?? assert.fail();
  const follower = cluster.stores.find((each) => each !== leader) ?? assert.fail();
  return { client, follower };
}

async function countRows({ node }: ReplicatedStore): Promise<number> {
  const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };
  const rows = node.data.iterate("default", { ...range, reverse: false, snapshot: null });
  let count = 0;
  while (await rows.next()) count += 1;
  rows.close();
  return count;
}

for (const [source, logLimits] of [
  ["the log", logLimitsDefault],
  ["snapshots", { ...logLimitsDefault, logBytesMax: 1_000, entriesKept: 1 }],
] as const) {
  test(`a store catches up from ${source} with the regions that split off while it was down`, () => {
    const run = async (cluster: ReplicatedCluster) => {
      const { client, follower } = await setUp(cluster);
      const back = cluster.losePower(follower, 30_000);
      // The second split is one of the new region.
      for (const key of ["m", "f"]) await client.regions("raw").split([key]);
      for (let at = 0; at < 20; at += 1) {
        for (const prefix of "agx") await client.raw.put(`${prefix}${at}`, "v".repeat(200));
      }
      await back;
      await storeOf(follower).untilCaughtUp(new AbortController().signal);
      assert.equal(await countRows(follower), 61);
      await client.close();
    };
    return withReplicatedCluster(1, run, logLimits);
  });
}

test("a store that cannot catch up names the regions once a minute", (t) =>
  withReplicatedCluster(1, async (cluster) => {
    const { client, follower } = await setUp(cluster);
    const warn = t.mock.method(follower.node.life.env.log, "warn");
    cluster.deaf = follower.id;
    const caughtUp = storeOf(follower).untilCaughtUp(new AbortController().signal);
    await cluster.world.env.clock.sleep(90_000);
    cluster.deaf = 0;
    await caughtUp;
    const fields = warn.mock.calls.map((call) => call.arguments[1]);
    assert.deepEqual(fields, [{ count: 1, regions: `${first.id}` }]);
    await client.close();
  }));

test("a hibernating peer that has missed its removal deletes its data", () =>
  withReplicatedCluster(1, async (cluster) => {
    const { clock } = cluster.world.env;
    const { client, follower } = await setUp(cluster);
    // The stores keep exchanging keepalives for the other region.
    await client.regions("raw").split(["m"]);
    await clock.sleep(10_000);
    const regions = await readRegions(follower.node.data);
    const region = regions.find(({ endKey }) => endKey !== null) ?? assert.fail();
    const peer = region.peers.find(({ storeId }) => storeId === follower.id)?.id ?? assert.fail();
    const leader = (await cluster.leader()) ?? assert.fail();
    cluster.deaf = follower.id;
    await storeOf(leader).applyOperator?.(region, { type: "remove", peer });
    await clock.sleep(100);
    cluster.deaf = 0;
    await clock.sleep(10_000);
    assert.equal(await countRows(follower), 1);
    await clock.sleep(600_000);
    assert.equal(await countRows(follower), 0);
    assert.equal((await readRegions(follower.node.data)).length, 1);
    assert.equal(await countRows(leader), 1);
    await client.close();
  }));
