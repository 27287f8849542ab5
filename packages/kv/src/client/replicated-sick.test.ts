// Stores and PD members whose disk hangs or is slow, that receive nothing, lose PD, or that stop.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isSlowScore } from "../multiraft/slow-score.ts";
import { Tikv } from "../proto/tikvpb.ts";
import type { KvClient } from "./client.ts";
import { openPdClient } from "./pd-client.ts";
import { withPdCluster } from "./testing/pd-cluster.ts";
import {
  first,
  type ReplicatedCluster,
  type ReplicatedStore,
  withReplicatedCluster,
} from "./testing/replicated-cluster.ts";

interface Scene {
  readonly cluster: ReplicatedCluster;
  readonly client: KvClient;
  readonly leader: ReplicatedStore;
  readonly followers: readonly [ReplicatedStore, ReplicatedStore];
  sleep(ms: number): Promise<void>;
  /** Returns the virtual time that a write takes. */
  timeWrite(): Promise<number>;
}

/** Starts with a hibernated region. */
function withScene(body: (scene: Scene) => Promise<void>): Promise<void> {
  return withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    const client = await cluster.connect();
    const timeWrite = async () => {
      const startMs = clock.monotonic();
      await client.raw.put("key", "value");
      return clock.monotonic() - startMs;
    };
    await timeWrite();
    await clock.sleep(5_000);
    const leader = (await cluster.leader()) ?? assert.fail();
    const followers = cluster.stores.filter((each) => each !== leader) as [never, never];
    await body({ cluster, client, leader, followers, timeWrite, sleep: (ms) => clock.sleep(ms) });
    await client.close();
  });
}

const storeOf = ({ running }: ReplicatedStore) => running?.store ?? assert.fail();

function transfer(from: ReplicatedStore, to: ReplicatedStore) {
  return storeOf(from).applyOperator?.(first, { type: "hand-over", peer: 10 + to.id });
}

for (const [engine, stallMs] of [
  ["logs", Infinity],
  ["data", Infinity],
  ["logs", 600],
] as const) {
  test(`sick stores: a leader steps down if writes to its ${engine} take ${stallMs} ms`, () =>
    withScene(async ({ cluster, leader, sleep, timeWrite }) => {
      leader.node[engine].stall(stallMs);
      assert.ok((await timeWrite()) < 5_000);
      await sleep(5_000);
      assert.notEqual(await cluster.leader(), leader);
      assert.ok((await timeWrite()) < 500);
    }));
}

test("sick stores: an idle store reports its hung disk, and leads again only after it recovers", () =>
  withScene(async ({ cluster, leader, sleep }) => {
    leader.node.logs.stall(Infinity);
    await sleep(6_000);
    const heir = (await cluster.leader()) ?? assert.fail();
    assert.notEqual(heir, leader);
    const tikv = cluster.transport().connect(`store-${leader.id}.test:20160`).client(Tikv);
    const { healthFeedback } = await tikv.GetHealthFeedback({});
    assert.ok(isSlowScore(healthFeedback?.slowScore ?? 0));
    const page = await cluster.pd?.page({ method: "GET", path: `/pd/api/v1/store/${leader.id}` });
    assert.ok(isSlowScore(JSON.parse(page?.body ?? "").status.slow_score));

    leader.node.logs.stall(0);
    await sleep(3_000);
    await transfer(heir, leader);
    await sleep(1_000);
    assert.equal(await cluster.leader(), heir);
    await sleep(6_000);
    await transfer(heir, leader);
    await sleep(1_000);
    assert.equal(await cluster.leader(), leader);
  }));

test("sick stores: the leader stays while all disks are slow, unless its own hangs", () =>
  withScene(async ({ cluster, leader, sleep, timeWrite }) => {
    for (const stallMs of [700, 0, 3_000, 0, 700]) {
      for (const { node } of cluster.stores) node.logs.stall(stallMs);
      for (let second = 0; second < 20; second += 1) {
        await (second % 5 === 4 ? timeWrite() : sleep(1_000));
        assert.equal(await cluster.leader(), leader);
      }
    }
    leader.node.logs.stall(Infinity);
    await sleep(12_000);
    assert.notEqual(await cluster.leader(), leader);
  }));

test("sick stores: a slow leader stays if the others have no majority without it", () =>
  withScene(async ({ cluster, leader, followers, sleep, timeWrite }) => {
    cluster.mute = followers[0].id;
    leader.node.logs.stall(2_500);
    await sleep(10_000);
    await timeWrite();
    assert.equal(await cluster.leader(), leader);
  }));

test("sick stores: a leader whose reads hang steps down, and the read goes to the next", () =>
  withScene(async ({ client, cluster, leader, sleep }) => {
    leader.node.data.stall(Infinity, "reads");
    const read = client.raw.get("key").then(String);
    assert.equal(await Promise.race([read, sleep(7_000)]), "value");
    await sleep(20_000);
    assert.notEqual(await cluster.leader(), leader);
    assert.ok(isSlowScore(storeOf(leader).slowScore()));
    leader.node.data.stall(0, "reads");
    await sleep(10_000);
    assert.ok(!isSlowScore(storeOf(leader).slowScore()));
  }));

test("sick stores: a disk that is slow only to read gets no leader back until it reads fast", () =>
  withScene(async ({ client, cluster, leader, sleep }) => {
    leader.node.data.stall(3_000, "reads");
    await client.raw.get("key");
    for (const stallMs of [3_000, 1_200, 0]) {
      leader.node.data.stall(stallMs, "reads");
      await sleep(70_000);
      assert.equal(isSlowScore(storeOf(leader).slowScore()), stallMs > 0);
      await transfer((await cluster.leader()) ?? assert.fail(), leader);
      await sleep(1_000);
      assert.equal((await cluster.leader()) === leader, stallMs === 0);
    }
  }));

test("sick stores: a leader that is cut from PD steps down, and leads again after probation", () =>
  withScene(async ({ cluster, leader, followers: [cut, other], sleep, timeWrite }) => {
    cluster.cutFromPd = [cut.id, other.id];
    await transfer(leader, cut);
    await sleep(500);
    assert.equal(await cluster.leader(), cut);
    assert.ok((await timeWrite()) < 9_000);
    await sleep(3_000);
    assert.ok(storeOf(cut).isCutFromPd?.());
    const page = await cluster.pd?.page({ method: "GET", path: "/pd/api/v1/health/state" });
    assert.match(page?.body ?? "", /"isCutFromPd": ?true/);
    for (const expected of [leader, leader, cut]) {
      await transfer(leader, cut);
      await sleep(1_000);
      assert.equal(await cluster.leader(), expected);
      cluster.cutFromPd = [];
      await sleep(4_000);
    }
  }));

test("sick stores: an outage of PD moves no leader and leaves every store ready", () =>
  withScene(async ({ cluster, leader, sleep }) => {
    // The leader is the first to lose PD, and the last to find it again.
    for (const [ids, seconds] of [
      [[leader.id], 1],
      [[1, 2, 3], 20],
      [[leader.id], 6],
      [[], 3],
    ] as const) {
      cluster.cutFromPd = ids;
      for (let second = 0; second < seconds; second += 1) {
        await sleep(1_000);
        assert.equal(await cluster.leader(), leader);
        assert.ok(!cluster.stores.some((each) => storeOf(each).isCutFromPd?.()));
      }
    }
  }));

test("sick stores: a store that is cut from PD votes for a successor, but does not become it", () =>
  withScene(async ({ cluster, leader, followers: [cut, fit], sleep }) => {
    cluster.cutFromPd = [cut.id];
    await sleep(8_000);
    leader.node.logs.stall(Infinity);
    await sleep(5_000);
    assert.equal(await cluster.leader(), fit);
  }));

test("sick stores: a leader whose disk has failed sends its clients to the next", () =>
  withScene(async ({ cluster, leader, sleep, timeWrite }) => {
    cluster.world.expectError(/disk has failed|memory engine/);
    leader.node.logs.failNextWrite("disk-full");
    await sleep(1_500);
    assert.ok((await timeWrite()) < 5_000);
  }));

test("sick stores: a hibernated leader that receives nothing is replaced", () =>
  withScene(async ({ cluster, leader, sleep }) => {
    cluster.deaf = leader.id;
    await sleep(8_000);
    assert.notEqual(await cluster.leader(), leader);
  }));

test("sick stores: a store that resigns hands over its leaders, and accepts none", () =>
  withScene(async ({ cluster, leader, sleep, timeWrite }) => {
    await storeOf(leader).resign();
    await sleep(200);
    const heir = (await cluster.leader()) ?? assert.fail();
    assert.notEqual(heir, leader);
    await transfer(heir, leader);
    assert.ok((await timeWrite()) < 200);
    await sleep(1_000);
    assert.equal(await cluster.leader(), heir);
    // The last ones have no successor, and must not wait for one.
    const { clock } = cluster.world.env;
    const startMs = clock.monotonic();
    await Promise.all(cluster.stores.map((each) => storeOf(each).resign()));
    assert.ok(clock.monotonic() - startMs < 500);
  }));

test("the client tries the followers if it cannot reach the leader that PD names", () =>
  withScene(async ({ cluster, leader, followers }) => {
    // PD receives no more reports, like one whose region hibernates.
    Object.assign(cluster.pd ?? {}, { report: async () => undefined });
    await transfer(leader, followers[1]);
    const transport = cluster.transport((address) => !address.startsWith(`store-${leader.id}.`));
    const client = await cluster.connect({}, transport);
    assert.equal(String(await client.raw.get("key")), "value");
    assert.equal(await cluster.leader(), leader);
    await client.close();
  }));

test("sick PD members: a leader whose disk hangs steps down, and its calls go to the next", () =>
  withPdCluster(1, async (cluster) => {
    const { env } = cluster.world;
    await cluster.start(["pd-1", "pd-2", "pd-3"]);
    const link = openPdClient(env, cluster.transport(), cluster);
    const timestamp = () =>
      link.reach(({ header, pd }, signal) => pd.GetMinTS({ header }, { signal }));
    await timestamp();
    await env.clock.sleep(7_000);
    const sick = cluster.leader ?? assert.fail();
    sick.node.logs.stall(Infinity);
    const startMs = env.clock.monotonic();
    await timestamp();
    assert.ok(env.clock.monotonic() - startMs < 4_000);
    const heir = cluster.leader?.member ?? assert.fail();
    assert.notEqual(heir, sick.member);
    await env.clock.sleep(1_000);
    await heir.handOver(sick.name);
    assert.equal(cluster.leader?.member, heir);
    const { body } = await (await heir.driver()).driver.page({
      method: "GET",
      path: "/pd/api/v1/health",
    });
    const members: readonly { name: string; slow_score?: number }[] = JSON.parse(body);
    assert.deepEqual(
      members.flatMap(({ name, slow_score }) => (slow_score ? [name] : [])),
      [sick.name],
    );
    link.close();
  }));
