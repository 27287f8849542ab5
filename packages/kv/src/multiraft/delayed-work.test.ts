// Under load, several rounds share the work that no request waits for. No request is the slower for it.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Message } from "@sampan/raft";
import { createMemoryEngine } from "../engine/memory.ts";
import { withWrites } from "../engine/with-writes.ts";
import { appendDelayMsMax } from "./delayed-appends.ts";
import { healthyNode, type NodeHealth } from "./fitness.ts";
import { Groups } from "./groups.ts";
import { createPlainStateMachine } from "./state-machine.ts";
import { type Peer, put } from "./testing/three-peers.ts";

const id = 7;
const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };
const options = { tickMs: 100, logBytesMax: 10_000_000, entriesKept: 100 };

interface Node extends Peer {
  /** How long a message takes to reach the node. Null drops it. */
  distanceMs: number | null;
  health: NodeHealth;
  appends: number;
  dataWrites: number;
}

interface Cluster {
  readonly clock: Clock;
  readonly leader: Node;
  readonly near: Node;
  readonly far: Node;
}

/** The disks take no time, so that the network alone decides who is in the quorum. */
function withCluster(body: (cluster: Cluster) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const life = world.process("nodes");
  const nodes = new Map<number, Node>();
  const send = (_: number, message: Message): void => {
    const node = nodes.get(message.to);
    if (node === undefined || node.distanceMs === null) return;
    if (message.entries.length > 0) node.appends += 1;
    clock.timer(node.distanceMs, () => node.groups.receive(id, message));
  };
  const healthOf = (_: number, peer: number) => nodes.get(peer)?.health ?? null;
  const open = async (peer: number, distanceMs: number): Promise<Node> => {
    const disk = createMemoryEngine(life.env, {});
    const data = withWrites(disk, (batch, how) => {
      const node = nodes.get(peer);
      if (node !== undefined) node.dataWrites += 1;
      return disk.write(batch, how);
    });
    const groups = new Groups(
      life.env,
      { logs: createMemoryEngine(life.env, {}), data, send, healthOf },
      options,
    );
    await groups.create(id, [1, 2, 3]);
    const group = await groups.open({ id, peer, machine: createPlainStateMachine(range) });
    void groups.run(new AbortController().signal);
    const node = {
      peer,
      groups,
      group,
      distanceMs,
      health: healthyNode,
      appends: 0,
      dataWrites: 0,
    };
    nodes.set(peer, node);
    return node;
  };
  const run = async (): Promise<void> => {
    const cluster = {
      clock,
      leader: await open(1, 0),
      near: await open(2, 1),
      far: await open(3, 2),
    };
    await clock.sleep(950);
    cluster.leader.group.node.campaign();
    cluster.leader.groups.wake(cluster.leader.group);
    await clock.sleep(1_000);
    await body(cluster);
    life.kill();
  };
  return world.drive(run());
}

/** Writes one entry after another, and returns how long each took. */
async function write({ clock, leader }: Cluster, count: number): Promise<number[]> {
  const times: number[] = [];
  while (times.length < count) {
    const startMs = clock.monotonic();
    await put(leader, `key-${times.length}`, "value");
    times.push(clock.monotonic() - startMs);
  }
  return times;
}

test("the follower outside the quorum gets few appends, and followers apply in few writes", () =>
  withCluster(async (cluster) => {
    const { clock, far, leader, near } = cluster;
    assert.deepEqual(new Set(await write(cluster, 200)), new Set([1]));
    assert.ok(
      near.appends >= 200 && far.appends < 50,
      `${near.appends} and ${far.appends} appends`,
    );
    assert.ok(
      near.dataWrites < 20 && far.dataWrites < 20,
      `${near.dataWrites} and ${far.dataWrites} writes`,
    );
    await clock.sleep(1_000);
    for (const { group } of [near, far])
      assert.equal(group.visibleIndex, leader.group.visibleIndex);
  }));

test("a lone write goes to both followers at once", () =>
  withCluster(async (cluster) => {
    await write(cluster, 20);
    await cluster.clock.sleep(50);
    cluster.near.distanceMs = null;
    assert.deepEqual(await write(cluster, 1), [2]);
  }));

test("if the quorum's follower stalls, only one write waits for the delayed append", () =>
  withCluster(async (cluster) => {
    await write(cluster, 25);
    cluster.near.distanceMs = null;
    const [first = Infinity, ...rest] = await write(cluster, 50);
    assert.ok(first <= appendDelayMsMax + 2, `${first} ms`);
    assert.deepEqual(new Set(rest), new Set([2]));
  }));

for (const [slowMs, fastMs] of [
  [3, 2],
  [6, 2],
  [12, 5],
  [40, 30],
] as const) {
  test(`a follower at ${fastMs} ms takes the place of one at ${slowMs} ms in the quorum`, () =>
    withCluster(async (cluster) => {
      await write(cluster, 25);
      cluster.near.distanceMs = slowMs;
      cluster.far.distanceMs = fastMs;
      assert.deepEqual(new Set((await write(cluster, 30)).slice(10)), new Set([fastMs]));
    }));
}

test("a read starts the delayed work that it waits for", () =>
  withCluster(async (cluster) => {
    const { clock, far, leader, near } = cluster;
    await write(cluster, 5);
    const startMs = clock.monotonic();
    const { commit } = near.group.node.status;
    assert.ok(near.group.visibleIndex < commit);
    await near.groups.read(near.group, commit);
    assert.equal(clock.monotonic(), startMs);
    await leader.groups.read(leader.group, leader.group.visibleIndex);
    await clock.sleep(3);
    assert.equal(far.group.node.status.lastIndex, leader.group.visibleIndex);
  }));

test("a leader transfer does not wait for the delayed append", () =>
  withCluster(async (cluster) => {
    const { clock, far, leader } = cluster;
    await write(cluster, 5);
    leader.group.handOver(far.peer);
    leader.groups.wake(leader.group);
    await clock.sleep(8);
    assert.equal(far.group.node.status.role, "leader");
  }));

test("a busy leader that is stopping finds its successor outside the quorum", () =>
  withCluster(async (cluster) => {
    const { clock, far, leader, near } = cluster;
    near.health = { ...healthyNode, isStopping: true };
    far.distanceMs = 30;
    const writing = assert.rejects(write(cluster, 1_000), { code: "not-leader" });
    await clock.sleep(50);
    await Promise.all([leader.groups.resign(), writing]);
    assert.equal(far.group.node.status.role, "leader");
  }));
