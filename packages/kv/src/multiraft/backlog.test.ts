// A follower that cannot keep up must not collect its leader's entries without a limit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { newMessage } from "@sampan/raft";
import { createMemoryEngine } from "../engine/memory.ts";
import { withWrites } from "../engine/with-writes.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { origin } from "./group-records.ts";
import { Groups } from "./groups.ts";
import { joinProposals } from "./joined-proposals.ts";
import { logLimitsDefault } from "./long-logs.ts";
import { createPlainStateMachine } from "./state-machine.ts";

const id = 7;
const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };

test("replicated groups: a follower with a hung disk holds about 64 MiB of entries at most", async () => {
  const world = createSimulatedWorld(1);
  const life = world.process("follower");
  const { env } = life;
  const run = async () => {
    const [logs, data] = [createMemoryEngine(env, {}), createMemoryEngine(env, {})];
    const options = { tickMs: 100, ...logLimitsDefault };
    const groups = new Groups(env, { logs, data, send: () => undefined }, options);
    await groups.create(id, [1, 2, 3]);
    const { node } = await groups.open({ id, peer: 1, machine: createPlainStateMachine(range) });
    void groups.run(new AbortController().signal);
    logs.stall(Infinity);
    const mebibyte = Buffer.alloc(2 ** 20);
    for (let count = 0; count < 200; count += 1) {
      const { lastIndex: index } = node.status;
      const entries = [{ index: index + 1, term: origin.term, data: mebibyte, change: null }];
      const fields = { from: 2, term: origin.term, logTerm: origin.term, index, entries };
      groups.receive(id, newMessage("append", 1, fields));
      await world.env.clock.sleep(100);
    }
    const held = node.status.lastIndex - origin.index;
    assert.ok(held > 60 && held < 70, `${held} MiB`);
    life.kill();
  };
  await world.drive(run());
});

test("replicated groups: a follower that catches up bounds its backlog and its batches", async () => {
  const world = createSimulatedWorld(1);
  const life = world.process("follower");
  const { env } = life;
  const run = async () => {
    let largestBytes = 0;
    // Sixteen MiB a second do not count as a slow disk.
    const disk = createMemoryEngine(env, {});
    const data = withWrites(disk, (batch, options) => {
      largestBytes = Math.max(largestBytes, batch.bytes);
      return batch.bytes < 1024
        ? disk.write(batch, options)
        : env.clock.sleep(batch.bytes / 2 ** 14);
    });
    const logs = withWrites(createMemoryEngine(env, {}), async () => undefined);
    const options = { tickMs: 100, ...logLimitsDefault };
    const groups = new Groups(env, { logs, data, send: () => undefined }, options);
    const all = [];
    for (let id = 1; id <= 32; id++) {
      await groups.create(id, [1, 2, 3]);
      all.push(await groups.open({ id, peer: 1, machine: createPlainStateMachine(range) }));
    }
    void groups.run(new AbortController().signal);
    const change = createWriteBatch();
    change.put("default", range.lower, Buffer.alloc(2 ** 20));
    const entry = { term: origin.term, data: joinProposals([change.encoded()]), change: null };
    for (let round = 0; round < 15; round++) {
      for (const { id, node } of all) {
        const { lastIndex: index } = node.status;
        const entries = [{ ...entry, index: index + 1 }];
        const fields = { from: 2, term: origin.term, logTerm: origin.term, index, entries };
        groups.receive(id, newMessage("append", 1, { ...fields, commit: index + 1 }));
      }
      await world.env.clock.sleep(100);
    }
    const held = all.reduce((sum, group) => sum + group.measureUnappliedBytes(), 0) / 2 ** 20;
    assert.ok(held > 100 && held < 200, `${held} MiB`);
    assert.ok(largestBytes < 18 * 2 ** 20, `a batch of ${largestBytes} bytes`);
    life.kill();
  };
  await world.drive(run());
});
