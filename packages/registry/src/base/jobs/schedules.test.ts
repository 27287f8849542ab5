// With several processes whose clocks differ, each scheduled time starts exactly one execution.

import assert from "node:assert/strict";
import { test } from "node:test";
import { strictStorm } from "@sampan/kv/txn/strict";
import { failure, persist, value } from "../meta/testing/meta-world.ts";
import { listExecutions, stopExecution } from "./executions.ts";
import { queueStatus, schedulerQueue, setPaused, stopWaiting } from "./queues.ts";
import type { Schedule } from "./records.store.ts";
import { listSchedules, removeSchedule, setSchedule } from "./schedules.ts";
import { type JobWorld, testVendor, withJobs } from "./testing/job-world.ts";

const hourMs = 3_600_000;

function schedule({ by, store }: JobWorld, cron: string, ms = 0): Promise<Schedule> {
  const parameters = { name: "scheduled", ms };
  const wanted = { vendor: testVendor, type: "Custom", cron, kind: testVendor.type, parameters };
  return persist(() => setSchedule(store, { ...wanted, ...by() })).then(value);
}

const begun = ({ read }: JobWorld) => read((reader) => listExecutions(reader, testVendor));

for (const rates of [null, strictStorm]) {
  const where = rates === null ? "a calm store" : "a store that fails in every way";
  test(`each moment begins one execution, with three clocks, on ${where}`, () =>
    withJobs(rates === null ? {} : { rates }, async (world) => {
      const workers = ["slow", "right", "fast"].map((name) => world.start(name));
      workers[0]?.process.jumpWallClock(-4_000);
      workers[2]?.process.jumpWallClock(4_000);
      const { nextMs } = await schedule(world, "0 */5 * * * *");
      await world.pass(20 * 60);
      const executions = await begun(world);
      const moments = executions.map(({ startMs }) => Math.round((startMs - nextMs) / 300_000));
      assert.deepEqual(moments, [3, 2, 1, 0]);
      for (const { trigger, status } of executions) {
        assert.deepEqual([trigger, status], ["SCHEDULE", "Success"]);
      }
    }));
}

test("missed schedule times start one execution when a worker next polls", () =>
  withJobs({}, async (world) => {
    await schedule(world, "0 0 * * * *");
    await world.pass((5 * hourMs) / 1_000);
    world.start("a");
    await world.pass(5);
    assert.equal((await begun(world)).length, 1);
    await world.pass(hourMs / 1_000);
    assert.equal((await begun(world)).length, 2);
  }));

test("a moment is passed over while the execution before it still waits", () =>
  withJobs({}, async (world) => {
    await schedule(world, "0 * * * * *");
    value(await setPaused(world.store, testVendor.type, { ...world.by(), paused: true }));
    world.start("a");
    await world.pass(600);
    assert.equal((await begun(world)).length, 1);
    const status = () =>
      world.read((reader) => queueStatus(reader, testVendor.type, world.env.clock.now()));
    const { count, latencyMs, isPaused } = await status();
    assert.deepEqual([count, isPaused], [1, true]);
    assert.ok(latencyMs > 500_000);
    value(await setPaused(world.store, testVendor.type, { ...world.by(), paused: false }));
    await world.pass(3);
    assert.deepEqual(await status(), { kind: "TEST", count: 0, latencyMs: 0, isPaused: false });
  }));

test("a schedule that is changed, paused or removed begins nothing at its old moments", () =>
  withJobs({}, async (world) => {
    world.start("a");
    const first = await schedule(world, "0 * * * * *");
    const second = await schedule(world, "0 30 * * * *");
    assert.deepEqual([second.id, second.createdMs], [first.id, first.createdMs]);
    assert.deepEqual(await world.read(listSchedules), [second]);
    await world.pass(240);
    assert.equal((await begun(world)).length, 0);
    await schedule(world, "0 * * * * *");
    value(await setPaused(world.store, schedulerQueue, { ...world.by(), paused: true }));
    await world.pass(240);
    assert.equal((await begun(world)).length, 0);
    value(await removeSchedule(world.store, testVendor, world.by()));
    value(await setPaused(world.store, schedulerQueue, { ...world.by(), paused: false }));
    await world.pass(240);
    assert.equal((await begun(world)).length, 0);
    assert.deepEqual(await world.read(listSchedules), []);
  }));

test("what is no cron expression, or never comes, is refused", () =>
  withJobs({}, async ({ store, by }) => {
    for (const cron of ["* * * *", "0 0 0 30 2 *", ""]) {
      const wanted = { vendor: testVendor, type: "Custom", cron, kind: "TEST", parameters: {} };
      const refused = await setSchedule(store, { ...wanted, ...by() });
      assert.equal(failure(refused), "cron-invalid");
    }
  }));

test("all that waits in a queue is stopped together, what is gone cannot be", () =>
  withJobs({}, async (world) => {
    const asked: number[] = [];
    for (let count = 0; count < 300; count += 1) asked.push(await world.ask({ name: `t${count}` }));
    value(await stopWaiting(world.store, testVendor.type, world.by()));
    for (const id of asked) assert.equal((await world.find(id)).status, "Stopped");
    assert.equal(failure(await stopExecution(world.store, 999, world.by())), "execution-unknown");
  }));
