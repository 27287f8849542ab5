// A cache's reports survive a burst of pulls.

import { equal } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { PullReports } from "./pull-reports.ts";

test("reports are sent early if the buffer fills up", async () => {
  const world = createSimulatedWorld(1);
  const reports = new PullReports(world.env, new AbortController().signal);
  let sent = 0;
  const report = async () => {
    sent += 1;
    return null;
  };
  for (const repository of ["a", "b"]) {
    for (let n = 0; n < 26_000; n += 1)
      reports.note({ repository, digest: `${n}`, isCounted: false, report });
    await world.drive(world.env.clock.sleep(10));
  }
  await world.drive(world.env.clock.sleep(2_000));
  equal(sent, 52_000);
});
