// Three stores whose regions take several seconds to wake, as thousands do at the default pace.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Region } from "../../core/index.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { logLimitsDefault } from "../../multiraft/long-logs.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { FailingNode } from "../../multiraft/testing/failing-node.ts";
import { untilCaughtUp } from "./catch-up.ts";
import { Leadership } from "./leadership.ts";
import { putFirstRegion, Replicas } from "./replicas.ts";

const votersOn = (stores: number[]) =>
  stores.map((id) => ({ id, storeId: id, role: "voter" as const }));
const regions: Region[] = Array.from({ length: 120 }, (_, at) => ({
  id: at + 1,
  startKey: Buffer.of(at),
  endKey: Buffer.of(at + 1),
  epoch: { confVersion: 1, version: 1 },
  peers: votersOn([1, 2, 3]),
}));
const settings = { ...logLimitsDefault, tickMs: 100, hibernateAfterMs: 3_000, wakesPerTick: 1 };
const settleMs = 25_000;

class Cluster {
  readonly world = createSimulatedWorld(1);
  readonly clock = this.world.env.clock;
  readonly nodes = new Map([1, 2, 3].map((id) => [id, new FailingNode(this.world, `store-${id}`)]));
  readonly running = new Map<number, Replicas>();
  /** A full store gets no entries. */
  full = 0;
  isPartitioned = false;
  messages = 0;

  async start(storeId: number): Promise<Replicas> {
    const { data, life, logs } = this.nodes.get(storeId) ?? assert.fail();
    const send = (to: number, envelope: Envelope) => {
      if (this.isPartitioned) return;
      if (envelope.group !== 0) this.messages += 1;
      if (to === this.full && envelope.message.type === "append") return;
      this.clock.timer(1, () => this.running.get(to)?.receive(envelope));
    };
    const replicas = await Replicas.open(life.env, { data, logs, send }, { ...settings, storeId });
    this.running.set(storeId, replicas);
    void replicas.run(new AbortController().signal, (store) => store === this.full);
    return replicas;
  }

  async kill(storeId: number): Promise<void> {
    this.running.delete(storeId);
    await this.nodes.get(storeId)?.losePower(0);
  }

  leaderOf({ id }: Region): Replicas | undefined {
    return [...this.running.values()].find((each) => each.group(id)?.node.status.role === "leader");
  }

  async moveLeaders(to: number): Promise<void> {
    for (const region of regions) this.leaderOf(region)?.handOver(region.id, to);
    await this.clock.sleep(5_000);
  }

  async writeAll(): Promise<void> {
    for (const region of regions) {
      await (this.leaderOf(region) ?? assert.fail("no leader")).write(region, createWriteBatch());
    }
  }

  /** Only the few regions that check on a missing peer may be awake. */
  async assertSettles(awakeMax: number): Promise<void> {
    await this.clock.sleep(settleMs);
    for (const { activity, storeId } of this.running.values()) {
      assert.ok(
        activity.awakeCount <= awakeMax,
        `${activity.awakeCount} are awake on store ${storeId}`,
      );
    }
  }

  assertEqualLogs(): void {
    for (const { id } of regions) {
      const applied = [...this.running.values()].map((each) => each.group(id)?.visibleIndex);
      assert.equal(new Set(applied).size, 1, `region ${id} has applied ${applied}`);
    }
  }
}

/** Store 1 leads all regions, which hibernate. The `absent` stores have voters too, and never start. */
function withCluster(
  run: (cluster: Cluster) => Promise<void>,
  absent: number[] = [],
): Promise<void> {
  const cluster = new Cluster();
  const peers = votersOn([1, 2, 3, ...absent]);
  const play = async () => {
    for (const [id, { data }] of cluster.nodes) {
      const batch = createWriteBatch();
      for (const region of regions) putFirstRegion(batch, { ...region, peers });
      await data.write(batch, { sync: true });
      await cluster.start(id);
    }
    await cluster.assertSettles(0);
    await cluster.moveLeaders(1);
    await run(cluster);
    for (const { life } of cluster.nodes.values()) life.kill();
  };
  return cluster.world.drive(play());
}

test("the failure of a follower's store wakes no region", () =>
  withCluster(async (cluster) => {
    cluster.messages = 0;
    await cluster.kill(3);
    await cluster.assertSettles(0);
    assert.equal(cluster.messages, 0);
  }));

test("regions hibernate without a store, which catches up when it returns", () =>
  withCluster(async (cluster) => {
    await cluster.kill(1);
    await cluster.assertSettles(0);
    await cluster.writeAll();
    await cluster.assertSettles(0);
    await untilCaughtUp(cluster.world.env, await cluster.start(1), new AbortController().signal);
    cluster.assertEqualLogs();
    await cluster.assertSettles(0);
  }));

test("a region with a request elects its leader before those that were ahead in the queue", () =>
  withCluster(async (cluster) => {
    await cluster.kill(1);
    await cluster.clock.sleep(2_500);
    const asked = regions.filter(({ id }) => id % 20 === 0);
    const leadership = new Leadership(cluster.clock, cluster.running.get(2) ?? assert.fail());
    for (const region of asked) await leadership.confirm(region, async () => undefined);
    await cluster.clock.sleep(2_500);
    assert.ok(asked.every((region) => cluster.leaderOf(region)));
    assert.ok(regions.filter((region) => cluster.leaderOf(region)).length < regions.length / 2);
  }));

test("regions without a quorum hibernate, and elect leaders when a store returns", () =>
  withCluster(async (cluster) => {
    await Promise.all([cluster.kill(2), cluster.kill(3)]);
    await cluster.clock.sleep(settleMs);
    await cluster.assertSettles(6);
    await cluster.start(2);
    await cluster.assertSettles(0);
    await cluster.writeAll();
  }));

test("a full store that has stepped down unnoticed wakes its former followers", () =>
  withCluster(async (cluster) => {
    cluster.full = 1;
    cluster.isPartitioned = true;
    for (const store of [2, 3]) cluster.nodes.get(store)?.life.pause(settleMs);
    await cluster.clock.sleep(settleMs);
    cluster.isPartitioned = false;
    await cluster.clock.sleep(2 * settleMs);
    assert.equal(regions.filter((region) => !cluster.leaderOf(region)).length, 0);
  }));

for (const ending of ["it has space again", "the leader fails"]) {
  test(`regions hibernate without a full store until ${ending}`, () =>
    withCluster(async (cluster) => {
      cluster.full = 3;
      await cluster.writeAll();
      await cluster.assertSettles(0);
      if (ending === "the leader fails") {
        await cluster.kill(1);
        await cluster.clock.sleep(2 * settleMs);
        assert.ok(regions.every((region) => cluster.leaderOf(region)));
      }
      cluster.full = 0;
      await cluster.assertSettles(3);
      cluster.assertEqualLogs();
    }));
}

test("two peers without a quorum do not keep each other awake", () =>
  withCluster(
    async (cluster) => {
      await cluster.kill(1);
      await cluster.clock.sleep(settleMs);
      await cluster.assertSettles(12);
      await cluster.start(1);
      await cluster.clock.sleep(settleMs);
      await cluster.writeAll();
    },
    [4, 5],
  ));
