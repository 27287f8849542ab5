// A write that had to wait depends on earlier reads. It must be rejected if another store has led
// the region since.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "../../engine/memory.ts";
import { createCaller } from "./testing/command-caller.ts";
import { createClockwork, createScheduler, wholeRange } from "./testing/command-world.ts";

test("a write is rejected if another store has led since its reads", async () => {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, { readsPerWait: 1 });
  let term = 1;
  const watch = () => {
    const before = term;
    return () => (term === before ? null : { message: "another store has led" });
  };
  const regions = { ...wholeRange, watch };
  const parts = { engine, placement: createClockwork(10n), regions };
  const scheduler = createScheduler(world.env, parts);
  const call = createCaller(scheduler);
  const key = Buffer.from("k");
  const prewrite = (startVersion: bigint, at = key) => {
    const mutations = [{ key: at, value: Buffer.from("v") }];
    return call("prewrite", { mutations, primaryLock: at, startVersion, lockTtl: 100n });
  };
  const run = async (): Promise<void> => {
    // Without a stored commit bound, the store must seek each key's newest record.
    await prewrite(19n, Buffer.from("other"));
    const waiting = prewrite(20n);
    await Promise.resolve();
    term = 2;
    assert.equal((await waiting).regionError?.message, "another store has led");
    assert.equal((await prewrite(21n)).regionError, null);
  };
  await world.drive(run());
});
