import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test, { type TestContext } from "node:test";
import { bindChecks, runChecks } from "@sampan/env/health";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { diskChecks } from "./disk.health.ts";
import { addSample, dailyGrowth, dayMs, type Sample } from "./disk-trend.core.ts";
import { measureDisks } from "./disk-usage.ts";

const GiB = 1024 ** 3;

/** Each call of `shown` has new checks, as after a restart. */
async function setUp(t: TestContext) {
  const dataDirectory = await mkdtemp(join(tmpdir(), "sampan-disk-"));
  t.after(() => rm(dataDirectory, { recursive: true }));
  const world = createSimulatedWorld(1);
  const { env } = world;
  async function shown(used: number, free: number, freeInodes = 100_000, inodes = 100_000) {
    const disk = { path: "/d", usedBytes: used * GiB, freeBytes: free * GiB, inodes, freeInodes };
    const checks = bindChecks({ env, dataDirectory, measure: async () => [disk] }, diskChecks);
    return (await runChecks(env.clock, checks)).map((it) => `${it.severity} ${it.check}`).join();
  }
  return { world, dataDirectory, shown };
}

test("a disk that is short of space or inodes is a warning, and then an error", async (t) => {
  const { shown, dataDirectory } = await setUp(t);
  assert.equal(await shown(91, 9), "warning disk-space");
  assert.equal(await shown(9_100, 900), "");
  assert.equal(await shown(9_700, 300), "warning disk-space");
  assert.equal(await shown(99.5, 0.5), "error disk-space");
  assert.equal(await shown(0.1, 0.3), "");
  assert.equal(await shown(1, 9, 5_000), "warning disk-inodes");
  assert.equal(await shown(1, 9, 5), "error disk-inodes");
  assert.equal(await shown(1, 9, 0, 0), "");
  assert.equal((await measureDisks([dataDirectory, tmpdir()])).length, 1);
});

test("steady growth is found across restarts, until the disk is enlarged or cleaned", async (t) => {
  const { world, shown, dataDirectory } = await setUp(t);
  await writeFile(join(dataDirectory, "USAGE"), '{"/d":[null,["x"]]}');
  for (const used of [10, 20, 30, 40]) {
    assert.equal(await shown(used, 100 - used), "");
    await world.drive(world.env.clock.sleep(dayMs));
  }
  assert.equal(await shown(50, 50), "warning disk-filling");
  assert.equal(await shown(50, 500), "");
  assert.equal(await shown(20, 80), "");
});

test("a burst is no trend, and samples from a wrong clock are dropped", () => {
  const samples = [0, 0, 40, 80, 80].map((used, day): Sample => [day * dayMs, used]);
  assert.equal(dailyGrowth(samples, [4 * dayMs, 80]), 0);
  assert.deepEqual(addSample([[365 * dayMs, 1]], [dayMs, 2]), [[dayMs, 2]]);
});
