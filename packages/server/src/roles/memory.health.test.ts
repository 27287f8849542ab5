import assert from "node:assert/strict";
import { test } from "node:test";
import { setMemoryBudget } from "@sampan/env/memory";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { memoryBudgetSpent } from "./memory.health.ts";

test("a long queue and a refusal are findings, which clear by themselves", async (t) => {
  const world = createSimulatedWorld(1);
  const budget = setMemoryBudget(world.env, 1);
  const findingsAt = async (minutes: number) => {
    await world.runUntil(minutes * 60_000);
    return JSON.stringify(await memoryBudgetSpent.run(world.env, t.signal));
  };
  for (let count = 0; count < 8; count += 1) {
    void budget.take("upload", 1).then((grant) => world.env.clock.timer(60_000, grant.release));
  }
  assert.equal(await findingsAt(4), "[]");
  assert.match(await findingsAt(6), /transfers wait/);
  assert.equal(await findingsAt(9), "[]");
  await budget.take("download", 1);
  await world.drive(assert.rejects(budget.take("download", 1)));
  assert.match(await findingsAt(27), /refused with 503/);
  assert.equal(await findingsAt(40), "[]");
});
