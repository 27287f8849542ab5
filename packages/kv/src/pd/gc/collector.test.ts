// The collector on a cluster of several hosts. client/pd-collection.test.ts has the other cases.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { collectionVersion, composeTimestamp } from "../../core/index.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { ClusterTime } from "../../timestamps/cluster-time.ts";
import type { EtcdKeys } from "../etcd/etcd.ts";
import { clockHistoryKey } from "../records.ts";
import { Collector } from "./collector.ts";
import { openSafePoints } from "./safe-points.ts";

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;

/** PD's leaders, one after another on one engine. The stores agree on a time that is `aheadMs` wrong. */
class Cluster {
  readonly world = createSimulatedWorld(1);
  readonly #engine = createMemoryEngine(this.world.env, {});
  aheadMs = 0;

  /** A rebuild of PD copies the barriers, but not the history of the clock. */
  rebuild() {
    const batch = createWriteBatch();
    batch.delete("raft", clockHistoryKey);
    return this.#engine.write(batch, { sync: true });
  }

  async lead() {
    const { env } = this.world;
    const engine = this.#engine;
    const time = await ClusterTime.open(env.clock, engine, clockHistoryKey);
    const agree = () => time.agree(env.clock.now() + this.aheadMs);
    agree();
    const safePoints = await openSafePoints(engine, time);
    const collector = await Collector.open(env, {
      engine,
      etcdKeys: { get: () => null, list: () => [] } as unknown as EtcdKeys,
      features: { version: collectionVersion },
      gcLimit: { current: null },
      regions: { isBootstrapped: true },
      safePoints,
      time,
      timestamp: async () => composeTimestamp(time.nowMs(), 0),
      lifeTimeMs: 10 * minute,
    });
    const over = new AbortController();
    const running = Promise.all([collector.run(over.signal), time.run(over.signal)]);
    const hold = async (id: string, ttlMs: number) => {
      const timestamp = composeTimestamp(time.nowMs(), 0);
      assert.equal(await safePoints.setBarrier({ id, timestamp, ttlMs }), "set");
      return timestamp;
    };
    const stop = async () => {
      over.abort();
      await running;
    };
    return { agree, hold, safePoints, stop };
  }
}

const disturbances = [
  { name: "all clocks leap an hour ahead", leapMs: hour + minute },
  { name: "all clocks leap a year ahead", leapMs: 365 * day },
  { name: "all clocks leap, and then the leader changes", leapMs: 2 * day, offMs: 0 },
  { name: "all clocks leap, and a client sets a barrier", leapMs: day, offMs: 0, sets: true },
  { name: "PD is off for two days", leapMs: 0, offMs: 2 * day },
];
for (const { name, leapMs, offMs, sets } of disturbances) {
  test(`a stopped backup holds GC for its TTL and no longer if ${name}`, () => {
    const cluster = new Cluster();
    const { clock } = cluster.world.env;
    const run = async () => {
      let leader = await cluster.lead();
      const checkpoint = await leader.hold("sampan-log-backup", hour);
      await clock.sleep(15 * minute);
      cluster.aheadMs = leapMs;
      leader.agree();
      if (sets) await leader.hold("sampan-client-1", 5 * minute);
      if (offMs !== undefined) {
        await leader.stop();
        await clock.sleep(offMs);
        leader = await cluster.lead();
      }
      await clock.sleep(43 * minute);
      assert.equal(leader.safePoints.txn, checkpoint);
      await clock.sleep(4 * minute);
      assert.ok(leader.safePoints.txn > checkpoint);
      await leader.stop();
    };
    return cluster.world.drive(run());
  });
}

test("a barrier that was set under a wrong clock keeps its TTL after the correction", () => {
  const cluster = new Cluster();
  const run = async () => {
    cluster.aheadMs = 365 * day;
    const first = await cluster.lead();
    await first.hold("backup", hour);
    await cluster.world.env.clock.sleep(10 * minute);
    cluster.aheadMs = 0;
    first.agree();
    await first.hold("client", 5 * minute);
    await first.stop();
    const second = await cluster.lead();
    const minutes = second.safePoints.barriers().map(({ ttlMs }) => Math.round(ttlMs / minute));
    assert.deepEqual(minutes, [50, 5]);
    await second.stop();
  };
  return cluster.world.drive(run());
});

test("a rebuild of PD revives no barrier, and the others still expire across restarts", () => {
  const cluster = new Cluster();
  const { clock } = cluster.world.env;
  const run = async () => {
    let leader = await cluster.lead();
    await clock.sleep(2 * hour);
    await leader.hold("dead", 5 * minute);
    await leader.hold("stopped", 40 * minute);
    await clock.sleep(10 * minute);
    await leader.stop();
    await cluster.rebuild();
    const standing = [];
    for (let restart = 0; restart < 3; restart++) {
      leader = await cluster.lead();
      standing.push(leader.safePoints.barriers().map(({ id }) => id));
      await clock.sleep(20 * minute);
      await leader.stop();
    }
    assert.deepEqual(standing, [["stopped"], ["stopped"], []]);
  };
  return cluster.world.drive(run());
});
