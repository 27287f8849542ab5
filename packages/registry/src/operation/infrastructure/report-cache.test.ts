import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { cacheReports } from "./report-cache.ts";

test("requests share one read, time out, and retry after a failure", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  let reads = 0;
  const readKv = cacheReports(clock, {
    async read() {
      reads += 1;
      if (reads > 1) return { status: {}, stores: [] };
      await clock.sleep(8_000);
      throw new Error("PD is down");
    },
  });
  const run = async (): Promise<void> => {
    const timeout = { ok: false, error: "no response within 5 s" };
    deepEqual(await Promise.all([readKv(), readKv()]), [timeout, timeout]);
    deepEqual(await readKv(), { ok: false, error: "PD is down" });
    equal(reads, 1);
    await clock.sleep(1_000);
    equal((await readKv()).ok, true);
    equal((await readKv()).ok, true);
    equal(reads, 2);
  };
  await world.drive(run());
});
