import assert from "node:assert/strict";
import { test } from "node:test";
import { Semaphore } from "@sampan/env/async";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { UnsentResponses } from "./unsent-responses.ts";

test("requests wait for unread responses, and only a client that has stopped reading is reset", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const unsent = new UnsentResponses(clock, 50);
  let stalledBytes = 100;
  const reset = () => {
    stalledBytes = 0;
  };
  const startMs = clock.monotonic();
  const seconds = () => Math.floor((clock.monotonic() - startMs) / 1_000);
  unsent.watch({ unsentBytes: () => stalledBytes, reset }, 100);
  const slow = { unsentBytes: () => 90 - seconds(), reset: () => assert.fail("it still reads") };
  unsent.watch(slow, 90);
  const { signal } = new AbortController();
  await world.drive(unsent.acquire(new Semaphore(1), undefined, signal));
  assert.deepEqual([seconds(), stalledBytes], [5, 0]);
  await world.drive(unsent.acquire(new Semaphore(1), slow, signal));
  assert.equal(seconds(), 66);
});

test("connections that were reset cannot use up the room again", async () => {
  const world = createSimulatedWorld(1);
  const MiB = 2 ** 20;
  const unsent = new UnsentResponses(world.env.clock, 2 * MiB);
  const respond = (connection: object) => {
    const call = new AbortController();
    const unsentBytes = () => (call.signal.aborted ? 0 : MiB);
    return unsent.admit({ connection, unsentBytes, reset: () => call.abort() }, MiB);
  };
  const stalled = [{}, {}];
  assert.deepEqual([...stalled, {}].map(respond), [true, true, false]);
  await world.drive(unsent.acquire(new Semaphore(1), undefined, new AbortController().signal));
  assert.deepEqual([...stalled, {}].map(respond), [true, false, true]);
});
