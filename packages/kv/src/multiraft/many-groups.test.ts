// A node pays for a frame and an fsync once for all busy groups, and no group holds up the rest.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Message } from "@sampan/raft";
import { createMemoryEngine } from "../engine/memory.ts";
import { withWrites } from "../engine/with-writes.ts";
import { appendDelayMsMax } from "./delayed-appends.ts";
import { Groups } from "./groups.ts";
import { holdMsMax } from "./held-proposals.ts";
import { createPlainStateMachine } from "./state-machine.ts";
import { put } from "./testing/three-peers.ts";

const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };
const options = { tickMs: 100, logBytesMax: 10_000_000, entriesKept: 100 };
const ids = Array.from({ length: 12 }, (_, at) => at + 1);
const syncMs = 0.25;

/** Node 1 leads all groups. A peer's ID is ten times its group's plus its node's. */
async function openCluster(world: ReturnType<typeof createSimulatedWorld>) {
  const { env } = world.process("nodes");
  const { clock } = env;
  const network = { drops: (_group: number, _node: number) => false };
  const open = async (node: number, distanceMs: number) => {
    const disk = createMemoryEngine(env, {});
    const counts = { syncs: 0, appends: 0, frames: new Set<number>() };
    const logs = withWrites(disk, async (batch, how) => {
      counts.syncs += 1;
      await disk.write(batch, how);
      await clock.sleep(syncMs);
    });
    const deps = { logs, data: createMemoryEngine(env, {}), send, nodeOf };
    const groups = new Groups(env, deps, options);
    const peers = [];
    for (const id of ids) {
      await groups.create(
        id,
        [1, 2, 3].map((each) => 10 * id + each),
      );
      const peer = 10 * id + node;
      const group = await groups.open({ id, peer, machine: createPlainStateMachine(range) });
      peers.push({ peer, group, groups });
    }
    void groups.run(new AbortController().signal);
    return { groups, peers, counts, distanceMs };
  };
  const nodeOf = (_: number, peer: number) => peer % 10;
  const send = (group: number, message: Message): void => {
    const node = nodeOf(group, message.to);
    const to = nodes[node - 1];
    if (to === undefined || network.drops(group, node)) return;
    if (message.entries.length > 0) {
      to.counts.appends += 1;
      to.counts.frames.add(clock.monotonic());
    }
    clock.timer(to.distanceMs, () => to.groups.receive(group, message));
  };
  const nodes = [await open(1, 0.125), await open(2, 0.5), await open(3, 0.125)] as const;
  const [leader, far, near] = nodes;
  await clock.sleep(950);
  for (const { group } of leader.peers) {
    group.node.campaign();
    leader.groups.wake(group);
  }
  await clock.sleep(500);
  for (const { counts } of nodes)
    Object.assign(counts, { syncs: 0, appends: 0, frames: new Set() });
  /** Each group has one writer, which pauses between its writes. Returns the time of each write. */
  const write = async (count: number, peers = leader.peers): Promise<number[]> => {
    const times: number[] = [];
    const writers = peers.map(async (peer) => {
      for (let left = count; left > 0; left--) {
        await clock.sleep(env.random.fraction());
        const startMs = clock.monotonic();
        await put(peer, `key-${left}`, "value");
        times.push(clock.monotonic() - startMs);
      }
    });
    await Promise.all(writers);
    return times;
  };
  return { clock, far, leader, near, network, write };
}

function withCluster(body: (cluster: Awaited<ReturnType<typeof openCluster>>) => Promise<void>) {
  const world = createSimulatedWorld(1);
  return world.drive(openCluster(world).then(body));
}

test("writes to different groups share frames and fsyncs, and choose the same follower", () =>
  withCluster(async ({ clock, far, leader, near, write }) => {
    const { length: writes } = await write(100);
    assert.ok(near.counts.appends > 0.95 * writes, `${near.counts.appends} appends`);
    for (const count of [leader.counts.syncs, near.counts.syncs, near.counts.frames.size]) {
      assert.ok(count < writes / 4, `${count} for ${writes} writes`);
    }
    assert.ok(far.counts.appends < writes / 10, `${far.counts.appends} appends`);
    assert.ok(far.counts.syncs < writes / 50, `${far.counts.syncs} fsyncs`);
    await clock.sleep(1_000);
    const visible = (node: typeof far) => node.peers.map(({ group }) => group.visibleIndex);
    assert.deepEqual([visible(near), visible(far)], [visible(leader), visible(leader)]);
    // All peers have applied everything, so no entry is needed in memory.
    for (const { group } of [leader, near, far].flatMap(({ peers }) => peers)) {
      assert.equal(group.storage.cachedCount, 0);
    }
  }));

test("a group without a quorum delays each other group once, and briefly", () =>
  withCluster(async ({ leader, network, write }) => {
    const [stuck = assert.fail(), ...others] = leader.peers;
    await write(20);
    network.drops = (group) => group === stuck.group.id;
    put(stuck, "key", "value").catch(() => undefined);
    const times = await write(50, others);
    assert.ok(Math.max(...times) <= holdMsMax + 2, `${Math.max(...times)} ms`);
    assert.ok(times.filter((ms) => ms > holdMsMax).length <= others.length);
  }));

test("an append that gets no response does not make its node look slow for long", () =>
  withCluster(async ({ clock, far, leader, network, write }) => {
    await write(20);
    await clock.sleep(100);
    network.drops = (_, node) => node === 3;
    await write(1, leader.peers.slice(0, 1));
    network.drops = (group, node) => node === 3 && group === 1;
    await write(40, leader.peers.slice(1));
    far.counts.appends = 0;
    const { length: writes } = await write(40, leader.peers.slice(1));
    assert.ok(far.counts.appends < writes / 5, `${far.counts.appends} appends`);
  }));

test("if the chosen follower's node stalls, each group waits for the other one once", () =>
  withCluster(async ({ network, write }) => {
    await write(20);
    network.drops = (_, node) => node === 3;
    const times = await write(50);
    assert.ok(Math.max(...times) <= appendDelayMsMax + holdMsMax + 2, `${Math.max(...times)} ms`);
    assert.ok(times.filter((ms) => ms > holdMsMax + 2).length <= ids.length);
  }));
