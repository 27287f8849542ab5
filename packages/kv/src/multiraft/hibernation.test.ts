// An idle group hibernates on all nodes: it sends no messages and holds no elections.

import assert from "node:assert/strict";
import { test } from "node:test";
import { errorCode } from "@sampan/env";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { type Message, newMessage, noPeer } from "@sampan/raft";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { Group } from "./group.ts";
import { putNewGroup } from "./group-records.ts";
import { Groups } from "./groups.ts";
import { createPlainStateMachine } from "./state-machine.ts";
import { FailingNode } from "./testing/failing-node.ts";

const id = 7;
const members = { voters: [1, 2, 3], learners: [4] };
const peers = [...members.voters, ...members.learners];
const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };
const options = {
  tickMs: 100,
  hibernateAfterMs: 3_000,
  logBytesMax: 100_000,
  entriesKept: 100,
};

interface Node {
  readonly groups: Groups;
  readonly group: Group;
}

/** Starts the nodes and waits until they hibernate. The network loses what `isLost` selects. */
async function startNodes(
  world: SimulatedWorld,
  isLost: (message: Message) => boolean,
  { initial = members, down = [] as number[], delayMs = 1 } = {},
) {
  const { clock } = world.env;
  const nodes = new Map<number, Node>();
  const send = (group: number, message: Message, rests?: boolean) => {
    if (isLost(message)) return;
    clock.timer(delayMs, () => nodes.get(message.to)?.groups.receive(group, message, rests));
  };
  const stateOf = (_: number, peer: number) => (down.includes(peer) ? "down" : "up");
  for (const peer of peers.filter((each) => !down.includes(each))) {
    const { data, life, logs } = new FailingNode(world, `node-${peer}`);
    const groups = new Groups(life.env, { logs, data, send, stateOf }, options);
    const batch = createWriteBatch();
    putNewGroup(batch, id, initial);
    await data.write(batch, { sync: true });
    const group = await groups.open({ id, peer, machine: createPlainStateMachine(range) });
    void groups.run(new AbortController().signal);
    nodes.set(peer, { groups, group });
  }
  await clock.sleep(10_000);
  return [...nodes.values()];
}

test("an idle group hibernates on all nodes, whenever its last write came", async () => {
  const world = createSimulatedWorld(1);
  const { clock, random } = world.env;
  const run = async (): Promise<void> => {
    const all = await startNodes(world, () => false);
    const terms = () => all.map(({ group }) => group.node.status.term);
    const before = terms();
    for (let round = 0; round < 20; round += 1) {
      const leader = all.find(({ group }) => group.node.status.role === "leader");
      assert.ok(leader !== undefined);
      const batch = createWriteBatch();
      batch.put("default", Buffer.from(`z${round}`), Buffer.from("v"));
      await leader.groups.propose(leader.group, batch.encoded());
      await clock.sleep(8_000 + random.int(1_000));
      assert.ok(
        all.every(({ group }) => group.isHibernating),
        `round ${round}`,
      );
      assert.deepEqual(terms(), before);
    }
  };
  await world.drive(run());
});

for (const [what, index, expected] of [
  ["repeats a read whose request was lost", null, "done"],
  ["times out a wait for an entry that never comes", 1_000, "no-quorum"],
] as const) {
  test(`a follower whose leader hibernates ${what}`, async () => {
    const world = createSimulatedWorld(1);
    const { clock } = world.env;
    let isLossy = true;
    const run = async (): Promise<void> => {
      const all = await startNodes(world, ({ type }) => isLossy && type === "read-index");
      const leader = all.find(({ group }) => group.node.status.role === "leader");
      const follower = all.find((node) => node !== leader);
      assert.ok(leader !== undefined && follower !== undefined);
      const { term } = leader.group.node.status;
      await leader.groups.read(leader.group);
      await clock.sleep(options.hibernateAfterMs - 500);
      const read = follower.groups.read(follower.group, index).then(() => "done", errorCode);
      while (!leader.group.isHibernating) await clock.sleep(10);
      await clock.sleep(10);
      isLossy = false;
      assert.equal(await Promise.race([read, clock.sleep(10_000).then(() => "pending")]), expected);
      await clock.sleep(10_000);
      assert.ok(all.every(({ group }) => group.isHibernating && group.node.status.term === term));
    };
    await world.drive(run());
  });
}

for (const [role, ids] of Object.entries(members)) {
  test(`one of the ${role} restarts, wakes the leader and reads`, async () => {
    const world = createSimulatedWorld(1);
    const run = async (): Promise<void> => {
      // A learner's first attempt is lost.
      let losses = members.voters.length;
      const all = await startNodes(world, ({ type }) => type === "read-index" && losses-- > 0);
      const node = all.find(({ group: { node } }) => {
        return ids.includes(node.status.id) && node.status.role !== "leader";
      });
      assert.ok(node?.group.isHibernating);
      const { groups, group: before } = node;
      const { id: peer, leader, term } = before.node.status;
      await groups.close(before);
      const group = await groups.open({ id, peer, machine: createPlainStateMachine(range) });
      await groups.read(group);
      await world.env.clock.sleep(10_000);
      const { status } = group.node;
      assert.deepEqual([status.leader, status.term, group.isHibernating], [leader, term, true]);
      assert.ok(all.every((each) => each.group.isHibernating));
    };
    await world.drive(run());
  });
}

test("peers without a quorum hibernate although their pre-votes are in flight", async () => {
  for (const delayMs of [100, 300, 900]) {
    const world = createSimulatedWorld(delayMs);
    const run = async (): Promise<void> => {
      const initial = { voters: peers, learners: [] };
      const all = await startNodes(world, () => false, { initial, down: [3, 4], delayMs });
      await world.env.clock.sleep(5_000);
      assert.deepEqual(
        all.map(({ group }) => group.isHibernating),
        [true, true],
        `${delayMs} ms`,
      );
    };
    await world.drive(run());
  }
});

test("a peer without a quorum drops a late pre-vote response, and campaigns once it has one", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const down: number[] = [];
  const isLost = ({ from, to }: Message) => down.includes(from) || down.includes(to);
  const run = async (): Promise<void> => {
    const all = await startNodes(world, isLost, { initial: { voters: peers, learners: [] }, down });
    const node = all.find(({ group }) => group.node.status.role !== "leader");
    assert.ok(node !== undefined);
    const { groups, group } = node;
    const to = group.node.status.id;
    down.push(...peers.filter((peer) => peer !== to));
    groups.reviewHibernating();
    await clock.sleep(15_000);
    const { leader, term } = group.node.status;
    assert.deepEqual([group.isHibernating, leader], [true, noPeer]);

    const late = { from: to === 1 ? 2 : 1, term: term + 5, reject: true };
    groups.receive(id, newMessage("pre-vote-response", to, late));
    assert.deepEqual([group.isHibernating, group.node.status.term], [true, term]);

    down.length = 0;
    groups.reviewHibernating();
    await clock.sleep(5_000);
    assert.notEqual(group.node.status.leader, noPeer);
  };
  await world.drive(run());
});
