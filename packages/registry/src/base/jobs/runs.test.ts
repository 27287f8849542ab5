// Tests interleaved transactions of two processes, and writes by a process that has lost its lease.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import { overlapped, undeterminedOnce, value } from "../meta/testing/meta-world.ts";
import { stopExecution } from "./executions.ts";
import { claimTask, endRun, type Run, renewRun } from "./runs.ts";
import { type JobWorld, withJobs } from "./testing/job-world.ts";

const limits = { kind: "TEST", runsMax: 1 };
const nothing = { pieces: [], attributes: {} };

async function claim(
  { env, calm }: JobWorld,
  owner: string,
  store: Store = calm,
): Promise<Run | null> {
  const by = { owner, nowMs: env.clock.now() };
  const claimed = value(await claimTask(store, { ...limits, effects: "none" }, by));
  assert.ok(claimed !== "held");
  return claimed;
}

test("two that claim different tasks at once do not run more than may run", () =>
  withJobs({}, async (world) => {
    const nowMs = world.env.clock.now();
    await world.ask({ name: "first" });
    const others: (Run | null)[] = [];
    // Queued by a process whose clock lags, so that the two claims see different first tasks.
    const store = overlapped(world.calm, async () => {
      await world.ask({ name: "older" }, { nowMs: nowMs - 5_000 });
      others.push(await claim(world, "b"));
    });
    assert.equal(await claim(world, "a", store), null);
    assert.equal(others[0]?.task.parameters["name"], "older");
  }));

for (const committed of [true, false]) {
  const became = committed ? "was" : "was not";
  test(`an undetermined claim that ${became} committed gives one run`, () =>
    withJobs({}, async (world) => {
      await world.ask({ name: "one" });
      await world.ask({ name: "two" });
      const store = undeterminedOnce(world.calm, committed, async () => undefined);
      const run = await claim(world, "a", store);
      assert.deepEqual([run?.task.parameters["name"], run?.lease.run], ["one", 1]);
      assert.equal(await claim(world, "b"), null);
    }));

  test(`an undetermined completion that ${became} committed is written once`, () =>
    withJobs({}, async (world) => {
      const id = await world.ask({ name: "one" });
      const run = (await claim(world, "a")) ?? assert.fail("nothing to claim");
      const store = undeterminedOnce(world.calm, committed, async () => undefined);
      const nowMs = world.env.clock.now();
      assert.ok(value(await endRun(store, run.lease, { type: "done" }, { ...nothing, nowMs })));
      assert.deepEqual((await world.find(id)).counts, {
        Pending: 0,
        Running: 0,
        Stopped: 0,
        Success: 1,
        Error: 0,
      });
    }));
}

test("who has lost the lease changes nothing any more", () =>
  withJobs({}, async (world) => {
    const id = await world.ask({ name: "one" });
    const nowMs = world.env.clock.now();
    const report = { ...nothing, nowMs };
    const first = (await claim(world, "a")) ?? assert.fail("nothing to claim");
    value(await endRun(world.calm, first.lease, { type: "lost" }, report));
    const second = (await claim(world, "b")) ?? assert.fail("nothing to claim");
    assert.equal(value(await renewRun(world.calm, first.lease, report)), null);
    assert.equal(value(await endRun(world.calm, first.lease, { type: "done" }, report)), false);
    assert.equal((await world.find(id)).status, "Running");
    assert.ok(value(await endRun(world.calm, second.lease, { type: "done" }, report)));
    assert.equal((await world.find(id)).status, "Success");
  }));

test("a lease that was renewed after the look is not dead", () =>
  withJobs({}, async (world) => {
    await world.ask({ name: "one" });
    const report = { ...nothing, nowMs: world.env.clock.now() };
    const run = (await claim(world, "a")) ?? assert.fail("nothing to claim");
    value(await renewRun(world.calm, run.lease, report));
    assert.equal(value(await endRun(world.calm, run.lease, { type: "lost" }, report)), false);
    assert.equal(await claim(world, "b"), null);
  }));

test("a job that is stopped while it fails, or its process dies, is not begun again", () =>
  withJobs({}, async (world) => {
    for (const type of ["left", "lost"] as const) {
      const id = await world.ask({ name: type });
      const run = (await claim(world, "a")) ?? assert.fail("nothing to claim");
      const nowMs = world.env.clock.now();
      value(await stopExecution(world.calm, id, world.by()));
      value(await endRun(world.calm, run.lease, { type }, { ...nothing, nowMs }));
      assert.equal((await world.find(id)).status, "Stopped");
    }
  }));
