// One group on three simulated nodes. The network drops and delays messages, and nodes are killed
// and restart from their disks. Every acknowledged write must be visible to later reads on any
// node, and all nodes must end with the same data.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Message } from "@sampan/raft";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { Group } from "./group.ts";
import { Groups } from "./groups.ts";
import { createPlainStateMachine } from "./state-machine.ts";
import { FailingNetwork, FailingNode, isDone, keysOf } from "./testing/failing-node.ts";

const id = 7;
const peers = [1, 2, 3];
const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };
const runMs = 20_000;
const calmMs = 15_000;
const seeds = 5;

interface Node {
  readonly peer: number;
  readonly failing: FailingNode;
  /** Null while the node is down. */
  running: { readonly groups: Groups; readonly group: Group } | null;
}

class Nodes {
  readonly world;
  readonly network;
  readonly nodes: readonly Node[];

  constructor(seed: number) {
    const world = createSimulatedWorld(seed);
    this.world = world;
    this.network = new FailingNetwork(world.env);
    this.nodes = peers.map((peer) => {
      return { peer, failing: new FailingNode(world, `node-${peer}`), running: null };
    });
  }

  get env(): Env {
    return this.world.env;
  }

  async start(): Promise<void> {
    for (const node of this.nodes) {
      await this.#groups(node).create(id, peers);
      await this.#open(node);
    }
  }

  async restart(node: Node): Promise<void> {
    node.running = null;
    await node.failing.losePower(this.env.random.int(1_500));
    await this.#open(node);
  }

  async #open(node: Node): Promise<void> {
    const groups = this.#groups(node);
    const machine = createPlainStateMachine(range);
    node.running = { groups, group: await groups.open({ id, peer: node.peer, machine }) };
    void groups.run(new AbortController().signal);
  }

  #groups({ failing: { data, life, logs } }: Node): Groups {
    const send = (group: number, message: Message) => {
      this.network.carry(() => {
        this.nodes[message.to - 1]?.running?.groups.receive(group, message);
      });
    };
    const options = { tickMs: 50, logBytesMax: 2_000, entriesKept: 5 };
    return new Groups(life.env, { logs, data, send }, options);
  }
}

/** Writes its own keys, and checks that all acknowledged writes are visible. */
async function client(nodes: Nodes, name: string, written: Set<string>): Promise<void> {
  const { clock, random } = nodes.env;
  for (let count = 0; clock.monotonic() < runMs; count++) {
    await clock.sleep(random.int(100));
    const node = nodes.nodes[random.int(peers.length)];
    if (node === undefined) continue;
    if (random.int(4) === 0) await look(nodes, node, written);
    else await write(nodes, node, { key: `${name}/${count}`, written });
  }
}

async function write(
  { env }: Nodes,
  { running }: Node,
  { key, written }: { readonly key: string; readonly written: Set<string> },
): Promise<void> {
  if (running === null) return;
  const batch = createWriteBatch();
  batch.put("default", Buffer.from(`z${key}`), Buffer.from("here"));
  const change = Buffer.from(batch.encoded());
  if (await isDone(env, running.groups.propose(running.group, change))) written.add(key);
}

async function look(
  { env }: Nodes,
  { failing, running }: Node,
  written: ReadonlySet<string>,
): Promise<void> {
  const before = [...written];
  if (running === null || !(await isDone(env, running.groups.read(running.group)))) return;
  for (const key of before) {
    const value = await failing.data.get("default", Buffer.from(`z${key}`), null);
    assert.ok(value, `${key} was written, and is gone`);
  }
}

async function play(seed: number): Promise<number> {
  const nodes = new Nodes(seed);
  const { clock, random } = nodes.env;
  const written = new Set<string>();
  await nodes.world.drive(
    (async () => {
      await nodes.start();
      const clients = ["a", "b", "c"].map((name) => client(nodes, name, written));
      while (clock.monotonic() < runMs) {
        await clock.sleep(random.int(3_000));
        const node = nodes.nodes[random.int(peers.length)];
        if (node !== undefined) await nodes.restart(node);
      }
      await Promise.all(clients);
      nodes.network.isCalm = true;
      await clock.sleep(calmMs);
      const [first = [], ...others] = await Promise.all(
        nodes.nodes.map(({ failing }) => keysOf(failing)),
      );
      for (const key of written) assert.ok(first.includes(key), `${key} was written, and is gone`);
      for (const other of others) assert.deepEqual(other, first, "nodes hold different data");
      for (const { failing } of nodes.nodes) failing.life.kill();
    })(),
  );
  return written.size;
}

test("replicated groups: acknowledged writes survive crashes and message loss", async () => {
  let written = 0;
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      written += await play(seed);
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
  assert.ok(written > 50 * seeds, `only ${written} writes were answered`);
});
