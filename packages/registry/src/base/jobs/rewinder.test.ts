import assert from "node:assert/strict";
import { test } from "node:test";
import { value } from "../meta/testing/meta-world.ts";
import { setSchedule } from "./schedules.ts";
import { type JobWorld, testVendor, withJobs } from "./testing/job-world.ts";

const hourMs = 3_600_000;

async function schedule({ store, by }: JobWorld, cron: string): Promise<void> {
  const job = { vendor: testVendor, kind: testVendor.type, parameters: { name: "scheduled" } };
  value(await setSchedule(store, { ...job, ...by(), type: "Custom", cron }));
}

for (const hours of [8, -8, 8_760, -8_760, -53 * 8_760]) {
  for (const how of ["a step", "a restart"]) {
    test(`schedules and retries resume when ${how} corrects an error of ${hours} hours`, () =>
      withJobs({}, async (world) => {
        await schedule(world, "0 * * * * *");
        const id = await world.ask({ name: "retried", fails: 1 });
        const worker = world.start("a");
        worker.process.jumpWallClock(hours * hourMs);
        await world.pass(4);
        if (how === "a step") worker.process.jumpWallClock(-hours * hourMs);
        else await worker.stop().then(() => world.start("a"));
        await world.pass(20);
        assert.equal((await world.find(id)).status, "Success");
        const before = world.spans.length;
        await world.pass(120);
        assert.equal(world.spans.length - before, 2);
      }));
  }
}

test("workers whose clocks disagree do not repeat a schedule without end", () =>
  withJobs({}, async (world) => {
    await schedule(world, "0 0 0 * * *");
    world.start("right");
    world.start("ahead").process.jumpWallClock(8_760 * hourMs);
    await world.pass(1_000);
    assert.equal(world.spans.length, 2);
  }));
