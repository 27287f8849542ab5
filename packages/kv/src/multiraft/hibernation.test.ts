// An idle group hibernates on all nodes: it sends no messages and holds no elections.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Message } from "@sampan/raft";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { Group } from "./group.ts";
import { Groups } from "./groups.ts";
import { createPlainStateMachine } from "./state-machine.ts";
import { FailingNode } from "./testing/failing-node.ts";

const id = 7;
const peers = [1, 2, 3];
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

test("an idle group hibernates on all nodes, whenever its last write came", async () => {
  const world = createSimulatedWorld(1);
  const { clock, random } = world.env;
  const nodes = new Map<number, Node>();
  const open = async (peer: number): Promise<Node> => {
    const { data, life, logs } = new FailingNode(world, `node-${peer}`);
    const send = (group: number, message: Message, rests?: boolean) => {
      clock.timer(1, () => nodes.get(message.to)?.groups.receive(group, message, rests));
    };
    const groups = new Groups(life.env, { logs, data, send }, options);
    await groups.create(id, peers);
    const group = await groups.open({ id, peer, machine: createPlainStateMachine(range) });
    void groups.run(new AbortController().signal);
    return { groups, group };
  };
  const run = async (): Promise<void> => {
    for (const peer of peers) nodes.set(peer, await open(peer));
    const all = [...nodes.values()];
    await clock.sleep(10_000);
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
