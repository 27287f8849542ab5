import assert from "node:assert/strict";
import { test } from "node:test";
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
  unsent.watch({ unsentBytes: () => stalledBytes, reset });
  unsent.watch({ unsentBytes: () => 90 - seconds(), reset: () => assert.fail("it still reads") });
  await world.drive(unsent.untilRoom(new AbortController().signal));
  assert.deepEqual([seconds(), stalledBytes], [40, 0]);
});
