// Replays the seeds in seeds.txt, each of which once failed.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseSeeds } from "./seeds.ts";
import { seedRunner } from "./testing/seed-runner.ts";

const saved = readFileSync(join(import.meta.dirname, "..", "seeds.txt"), "utf8");
for (const { simulation: name, seed } of parseSeeds(saved)) {
  test(`${name}: the saved seed ${seed} passes`, async (t) => {
    const { problems } = await seedRunner(t, name)(seed);
    assert.equal(problems.join("\n"), "", `npm run sim -- ${name} --seed ${seed}`);
  });
}
