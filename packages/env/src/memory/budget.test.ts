import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "../simulated/index.ts";
import {
  jobPatienceMs,
  MemoryBudget,
  MemorySpentError,
  overdraftsMax,
  standstillMsMax,
  waitingMax,
} from "./budget.ts";

function begin(seed = 1) {
  const world = createSimulatedWorld(seed);
  return { world, budget: new MemoryBudget(world.env.clock, 800) };
}

test("stalled uploads leave a quarter to downloads, and nothing optional", () => {
  const { budget } = begin();
  for (const use of ["upload", "download"] as const) {
    for (let count = 0; count < 100; count += 1) void budget.take(use, 10);
  }
  assert.deepEqual([budget.usage("upload").bytes, budget.usage("download").bytes], [600, 200]);
  assert.equal(budget.tryTake(1), null);
});

test("a request larger than the budget runs alone, and is not overtaken", async () => {
  const { budget } = begin();
  const first = await budget.take("job", 1);
  const huge = budget.take("job", 5_000);
  const small = budget.take("job", 1);
  assert.equal(budget.usedBytes, 1);
  first.release();
  first.release();
  assert.equal(budget.usedBytes, 5_000);
  (await huge).release();
  (await small).release();
  assert.equal(budget.usedBytes, 0);
});

test("an aborted request leaves the queue to those behind it", async () => {
  const { budget } = begin();
  await budget.take("job", 1);
  const stop = new AbortController();
  const aborted = budget.take("job", 800, stop.signal);
  void budget.take("job", 1);
  stop.abort();
  await assert.rejects(aborted, { name: "AbortError" });
  assert.equal(budget.usedBytes, 2);
});

test("a queue is refused only if it is full or stands still", async () => {
  const { world, budget } = begin();
  const slow = async () => {
    const grant = await budget.take("upload", 800);
    await world.env.clock.sleep(standstillMsMax - 1).finally(grant.release);
  };
  await world.drive(Promise.all([slow(), slow(), slow(), slow()]));
  await budget.take("upload", 800);
  const queued = Promise.allSettled(Array.from({ length: waitingMax }, slow));
  await assert.rejects(slow(), MemorySpentError);
  await world.drive(queued);
  assert.equal(budget.refusals.count, waitingMax + 1);
});

test("operations that take for several uses all finish, whatever their sizes", async () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const { world, budget } = begin(seed);
    const { random, clock } = world.env;
    const operate = async () => {
      const grants = [budget.tryTake(random.int(200))];
      for (const use of ["job", random.int(2) === 0 ? "upload" : "download", "part"] as const) {
        if (random.int(3) > 0) grants.push(await budget.take(use, random.int(1_000)));
        await clock.sleep(random.int(10));
      }
      for (const grant of grants) grant?.release();
    };
    await world.drive(Promise.all(Array.from({ length: 40 }, operate)));
    assert.equal(budget.usedBytes, 0);
  }
});

test("overdrafts are limited for each owner and in total, and pass to the next owner", async () => {
  const { budget } = begin();
  await budget.take("download", 800);
  const first = await budget.takeFor("first", "download", 1);
  for (let count = 0; count < 10; count += 1) void budget.takeFor("slow", "download", 1);
  assert.equal(budget.usedBytes, 801 + overdraftsMax.perOwner);
  for (let count = 0; count < 100; count += 1) void budget.takeFor(`${count}`, "download", 1);
  const { waiting } = budget.usage("download");
  first.release();
  first.release();
  assert.equal(budget.usage("download").waiting, waiting - 1);
  assert.equal(budget.usedBytes, 800 + overdraftsMax.total);
});

test("the heap of a job follows the container, not the share of one worker", () => {
  const { clock } = begin().world.env;
  const heapOf = (workers: number) =>
    new MemoryBudget(clock, 42 * 2 ** 20, workers).threadHeapMiB(256);
  assert.deepEqual([1, 4].map(heapOf), [84, 256]);
});

test("a job starts beside a slow one only if the container has room for both", async () => {
  const { world, budget } = begin();
  for (let count = 0; count < 3; count += 1) void budget.take("job", 600);
  assert.equal(budget.usedBytes, 600);
  await world.drive(world.env.clock.sleep(10 * jobPatienceMs));
  assert.equal(budget.usedBytes, 1_200);
});
