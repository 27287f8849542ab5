// The recovery simulation notices the loss of each safeguard.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runSeed } from "../run-seed.ts";
import { recovery } from "./recovery.ts";

/** A seed that restarts both registries, which keeps the search short. */
const firstSeed = 11;
const seedsMax = 30;
/** `only` selects the one fault that the safeguard is for. */
const cases = [
  { without: "epochs", only: [1], problem: /given out twice/ },
  { without: "witnesses", only: [1], problem: /store-lost-commits is missing/ },
  { without: "damage-marks", only: [4], problem: /known to be altered is served/ },
  { without: "copy-verdict", only: [5], problem: /overwritten the replica without a confirmation/ },
];

for (const { without, only, problem } of cases) {
  test(`a seed fails without ${without}`, async () => {
    const run = await recovery.prepare(without);
    for (let seed = firstSeed; seed < firstSeed + seedsMax; seed += 1) {
      const { problems } = await runSeed({ name: recovery.name, run }, seed, { only });
      if (problems.some((each) => problem.test(each))) return;
    }
    assert.fail(`${seedsMax} seeds have not shown the problem`);
  });
}
