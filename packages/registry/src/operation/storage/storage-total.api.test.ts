import { deepEqual, equal } from "node:assert/strict";
import test from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createStorageTotal } from "./storage-total.api.ts";

function createScene(sumMs: number) {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const stored = { bytes: 0, sums: 0, isDown: false };
  const total = createStorageTotal(world.env, async () => {
    stored.sums += 1;
    await clock.sleep(sumMs);
    if (stored.isDown) throw new Error("the store is down");
    return stored.bytes;
  });
  return { world, clock, stored, total };
}

test("a quick total is current however long ago it was last read, unless the sum fails", () => {
  const { world, clock, stored, total } = createScene(10);
  const run = async () => {
    await total.read();
    stored.bytes = 7;
    await clock.sleep(540_000);
    deepEqual(await total.read(), { bytes: 7, ageMs: 0 });
    deepEqual(await total.read(), { bytes: 7, ageMs: 10 });
    equal(stored.sums, 2);
    stored.isDown = true;
    await clock.sleep(60_000);
    deepEqual(await total.read(), { bytes: 7, ageMs: 60_020 });
  };
  return world.drive(run());
});

test("a slow total is returned at once with its age, and renewed in the background", () => {
  const { world, clock, stored, total } = createScene(5_000);
  const run = async () => {
    await total.read();
    stored.bytes = 7;
    await clock.sleep(535_000);
    deepEqual(await total.read(), { bytes: 0, ageMs: 540_000 });
    await clock.sleep(6_000);
    deepEqual(await total.read(), { bytes: 7, ageMs: 6_000 });
  };
  return world.drive(run());
});
