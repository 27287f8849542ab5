import assert from "node:assert/strict";
import { test } from "node:test";
import type { Log } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { repeatAfterMs, withoutRepeatedWarnings } from "./repeated-warnings.ts";

test("a repeated failure is logged once in a while, and a different one at once", async () => {
  const world = createSimulatedWorld(1);
  const lines: string[] = [];
  const recording: Log = {
    ...world.env.log,
    debug: () => undefined,
    warn: (message, fields) => lines.push(`${message}: ${fields?.["error"]}`),
  };
  const { log } = withoutRepeatedWarnings({ ...world.env, log: recording });
  for (const attempt of [1, 2, 3]) log.warn("jobs", { error: "refused", attempt });
  log.warn("events", { error: "refused" });
  log.warn("jobs", { error: "timeout" });
  await world.runUntil(world.nowMs() + repeatAfterMs);
  log.warn("jobs", { error: "refused" });
  assert.deepEqual(lines, ["jobs: refused", "events: refused", "jobs: timeout", "jobs: refused"]);
});
