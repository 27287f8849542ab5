import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest, type Digest } from "@sampan/oci/model";
import { inUseMs, PushedLayers, pushedLayersMax, yieldMs } from "./pushed-layers.ts";

const layer = (number: number): Digest => computeDigest(Buffer.from(String(number)));

function setUp() {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const hashed: Digest[] = [];
  const pushed = new PushedLayers(
    clock,
    async (digest) => hashed.push(digest),
    new AbortController().signal,
  );
  return { world, clock, hashed, pushed, pass: (ms: number) => world.drive(clock.sleep(ms)) };
}

test("pushed layers are hashed only while a swarm is in use, newest first", async () => {
  const { hashed, pass, pushed } = setUp();
  for (const number of [1, 2, 3, 1]) pushed.add(layer(number), 1);
  pushed.delete(layer(2));
  await pass(1_000);
  assert.equal(hashed.length, 0);
  pushed.expectPulls();
  for (const number of [4, 5]) {
    await pass(inUseMs - 1_000);
    pushed.add(layer(number), 1);
  }
  await pass(1_000);
  assert.deepEqual(hashed, [1, 3, 4].map(layer));
});

test("the oldest layers are dropped if there are too many, or they are too large", async () => {
  for (const [bytes, kept] of [
    [1, pushedLayersMax],
    [2 ** 33, 2],
    [2 ** 36, 1],
  ] as const) {
    const { hashed, pass, pushed } = setUp();
    for (let number = 0; number < 300; number++) pushed.add(layer(number), bytes);
    pushed.expectPulls();
    await pass(1_000);
    assert.deepEqual([hashed.length, hashed[0]], [kept, layer(299)]);
  }
});

test("hashing slows down during an upload and just after it, but does not stop", async () => {
  const { clock, pushed, world } = setUp();
  for (const [uploads, waits] of [
    [1, 3],
    [0, 1],
  ] as const) {
    const startMs = clock.monotonic();
    pushed.noteUploads(uploads);
    for (let step = 0; step < 3; step++) await world.drive(pushed.yieldToUploads());
    assert.equal(Math.round((clock.monotonic() - startMs) / yieldMs), waits);
  }
});
