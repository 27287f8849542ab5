// Every simulation passes on two seeds and is deterministic. `npm run sim` runs more seeds.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SeedResult } from "./run-seed.ts";
import { simulations } from "./simulations/index.ts";
import { seedRunner } from "./testing/seed-runner.ts";

for (const { name } of simulations) {
  test(`${name}: two seeds pass and differ, and a replay gives the same result`, async (t) => {
    const run = seedRunner(t, name);
    const pass = async (seed: number): Promise<SeedResult> => {
      const result = await run(seed);
      assert.equal(result.problems.join("\n"), "", `npm run sim -- ${name} --seed ${seed}`);
      return result;
    };
    const first = await pass(101);
    assert.notEqual((await pass(1)).traceHash, first.traceHash);
    assert.deepEqual(await pass(101), first);
  });
}
