import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { watchReads } from "./stalled-reads.ts";

test("a read that hangs is reported until it ends, and a queue that moves is not", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  let oldest: object | null = null;
  const reports: boolean[] = [];
  const watch = watchReads(clock, { oldestRead: () => oldest }, (each) => reports.push(each));
  const after = async (read: object | null, ms: number) => {
    oldest = read;
    await world.drive(clock.sleep(ms));
    return reports.splice(0);
  };
  for (let reads = 0; reads < 5; reads += 1) assert.deepEqual(await after({}, 250), []);
  assert.deepEqual(await after({}, 2_000), [true]);
  assert.deepEqual(await after({}, 2_000), [false, true]);
  assert.deepEqual(await after(null, 2_000), [false]);
  watch.cancel();
  assert.deepEqual(await after({}, 2_000), []);
});
