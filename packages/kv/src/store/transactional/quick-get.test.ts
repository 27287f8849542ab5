import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Engine } from "../../engine/engine.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { createCaller } from "./testing/command-caller.ts";
import { createClockwork, createScheduler, wholeRange } from "./testing/command-world.ts";

test("a get takes the record that the disk brings, where memory never has one", async () => {
  const world = createSimulatedWorld(1);
  const memory = createMemoryEngine(world.env, {});
  let reads = 0;
  const engine: Engine = {
    get: (...read) => memory.get(...read),
    getMany: (...read) => memory.getMany(...read),
    first: async (...read) => {
      reads += 1;
      if (reads > 1) throw new IoError("io", "the disk fails");
      return await memory.first(...read);
    },
    snapshot: () => memory.snapshot(),
    iterate: (...range) => memory.iterate(...range),
    write: (...write) => memory.write(...write),
    checkpoint: (directory) => memory.checkpoint(directory),
    close: () => memory.close(),
  };
  const parts = { engine, placement: createClockwork(), regions: wholeRange };
  const call = createCaller(createScheduler(world.env, parts));
  const answer = await world.drive(
    Promise.resolve(call("get", { key: Buffer.from("k"), version: 5n })),
  );
  assert.equal(answer.notFound, true);
  assert.equal(reads, 1);
});
