import assert from "node:assert/strict";
import test from "node:test";
import { heldMsMax } from "../meta/hold.ts";
import { setHold } from "../meta/testing/holds.ts";
import { stopTasks } from "./executions.ts";
import type { JobKind } from "./job-kind.ts";
import { jobTasks } from "./records.store.ts";
import { readLog } from "./runs.ts";
import { type JobWorld, withJobs } from "./testing/job-world.ts";

const kind: Partial<JobKind> = {
  effects: ({ isDryRun }) => (isDryRun === true ? "none" : ["deletes-by-rule", "sends"]),
};
const started = ({ spans }: JobWorld) => spans.map(({ task }) => task);

test("a held task stays queued, logs why once, and blocks no dry run", () =>
  withJobs({}, async (world) => {
    await setHold(world.calm, "loss", world.env.clock.now());
    await world.ask({ name: "real" });
    await world.ask({ name: "stopped" });
    await world.ask({ name: "dry", isDryRun: true });
    world.start("a", { kind });
    await world.pass(heldMsMax / 1_000 + 5);
    assert.deepEqual(started(world), ["dry"]);
    assert.match(
      await world.read((at) => readLog(at, 1)),
      /^[^\n]*on hold until `sampan store accept-loss`[^\n]*\n$/,
    );
    await stopTasks(world.store, [2], world.by());
    await setHold(world.calm, "loss", null);
    await world.pass(3);
    assert.deepEqual(started(world), ["dry", "real"]);
    const task = await world.read((at) => jobTasks.get(at, 1));
    assert.deepEqual([task?.status, task?.runs, task?.message], ["Success", 1, ""]);
  }));

test("the hold interrupts a task, which runs again when the last reason has ended", () =>
  withJobs({}, async (world) => {
    const id = await world.ask({ name: "long", ms: 60_000 });
    const first = world.start("a", { kind: { ...kind, triesMax: 1 } });
    await world.pass(5);
    for (const reason of ["found", "loss"] as const)
      await setHold(world.calm, reason, world.env.clock.now());
    await world.pass(3);
    assert.ok(Number.isFinite(world.spans[0]?.endMs));
    await setHold(world.calm, "found", null);
    await world.pass(3);
    await first.stop();
    assert.deepEqual(started(world), ["long"]);
    await setHold(world.calm, "loss", null);
    world.start("b", { kind });
    await world.pass(65);
    assert.equal((await world.find(id)).status, "Success");
  }));
