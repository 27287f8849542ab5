// Proves that the simulation can fail: with any one safeguard disabled, it must fail within a few
// seeds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runSeed } from "../run-seed.ts";
import { kvNode } from "../simulations/kv-node.ts";
import { checks } from "./without.ts";

/** Every change to the store changes which seeds fail, and few of them lose a lock. */
const seedsMax = 100;

for (const [check, what] of Object.entries(checks)) {
  test(`the simulation fails if ${what}`, async () => {
    const name = `kv-node --without ${check}`;
    const run = await kvNode.prepare(check);
    for (let seed = 1; seed <= seedsMax; seed += 1) {
      const { problems } = await runSeed({ name, run }, seed);
      if (problems.length > 0) return;
    }
    assert.fail(`${seedsMax} seeds have passed without ${check}`);
  });
}
