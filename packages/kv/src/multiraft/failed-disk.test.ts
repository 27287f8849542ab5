// A peer whose disk has failed must not acknowledge the lost entry; the leader would count it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Entry, Message } from "@sampan/raft";
import { createMemoryEngine } from "../engine/memory.ts";
import { Groups } from "./groups.ts";
import { createPlainStateMachine } from "./state-machine.ts";

const id = 7;
const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };
const options = { tickMs: 50, logBytesMax: 1_000, entriesKept: 5 };
const entry: Entry = { index: 1, term: 1, data: Buffer.alloc(0), change: null };
const append: Message = {
  type: "append",
  from: 2,
  to: 1,
  term: 1,
  logTerm: 0,
  index: 0,
  commit: 0,
  vote: 0,
  entries: [entry],
  snapshot: null,
  reject: false,
  rejectHint: 0,
  context: 0,
  responses: [],
};

test("replicated groups: a peer that failed to write an entry does not acknowledge it", async () => {
  const world = createSimulatedWorld(1);
  world.expectError(/disk has failed|memory engine/);
  const { env } = world;
  const sent: Message[] = [];
  await world.drive(
    (async () => {
      const logs = createMemoryEngine(env, { delayMsMax: 50 });
      const data = createMemoryEngine(env, {});
      const parts = { logs, data, send: (_: number, message: Message) => void sent.push(message) };
      const groups = new Groups(env, parts, options);
      await groups.create(id, [1, 2]);
      await groups.open({ id, peer: 1, machine: createPlainStateMachine(range) });
      logs.failNextWrite("io");
      groups.receive(id, append);
      await Promise.resolve().then(() => undefined);
      // An empty append, which only asks for an acknowledgement of entry 1.
      groups.receive(id, { ...append, index: 1, logTerm: 1, entries: [] });
      await env.clock.sleep(1_000);
    })(),
  );
  assert.deepEqual(
    sent.filter(({ type }) => type === "append-response"),
    [],
  );
});
