import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { Operators } from "./operators.ts";

test("a move's time limit follows the largest size that its region has reported", async () => {
  const world = createSimulatedWorld(1);
  const sizes = new Map([
    [1, 64],
    [2, 2048],
  ]);
  const operators = new Operators(world.env, ({ id }) => sizes.get(id) ?? 0);
  const goal = { voters: [7], learners: [], leader: null };
  const rest = {
    startKey: Buffer.alloc(0),
    endKey: null,
    epoch: { version: 1, confVersion: 1 },
    peers: [],
  };
  for (const id of sizes.keys())
    operators.add({ name: "add-peer", kind: "admin", region: { ...rest, id }, goal });
  const runningAfter = async (minutes: number) => {
    await world.drive(world.env.clock.sleep(minutes * 60_000));
    operators.prune(
      () => true,
      () => false,
    );
    return operators.all.map(({ region }) => region.id);
  };
  assert.deepEqual(await runningAfter(11), [2]);
  sizes.clear();
  assert.deepEqual(await runningAfter(180), [2]);
  assert.deepEqual(await runningAfter(30), []);
});
