// A cache's reports survive a burst of pulls and a wrong clock.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { trustedTime } from "@sampan/env";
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

test("a saved report keeps its age when the next start is a year ahead", async () => {
  const world = createSimulatedWorld(1);
  const saved = { repository: "a", digest: "1", pulledMs: world.env.clock.now() - 5_000 };
  const next = world.process("next");
  next.jumpWallClock(365 * 86_400_000);
  trustedTime(next.env.clock).resume(trustedTime(world.env.clock).history());
  const ages: number[] = [];
  new PullReports(next.env, new AbortController().signal).restore([saved], () => async (agoMs) => {
    ages.push(agoMs);
    return ages.length === 1 ? { status: 503, message: "down" } : null;
  });
  await world.drive(world.env.clock.sleep(60_000));
  deepEqual(ages, [6_000, 16_000]);
});
