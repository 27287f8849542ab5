import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { createPatientClock } from "./patient-clock.ts";

test("a timeout does not expire while the process is stalled, but later", async (context) => {
  const real = createNodeEnv({ service: "test", log: { level: "error", format: "json" } }).clock;
  const stopping = new AbortController();
  context.after(() => stopping.abort());
  const clock = createPatientClock(real, 0, stopping.signal);
  const fired: string[] = [];
  clock.timer(200, () => fired.push("timer"));
  const cancelled = clock.timer(200, () => fired.push("cancelled"));
  const slept = clock.sleep(300).then(() => fired.push("sleep"));

  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  await nextTurn();
  await nextTurn();
  assert.equal(fired.length, 0);
  assert.ok(clock.now() < 200);

  cancelled.cancel();
  await slept;
  assert.deepEqual(fired, ["timer", "sleep"]);
  assert.ok(clock.now() >= 300);
});
