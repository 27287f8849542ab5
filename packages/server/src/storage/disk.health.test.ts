import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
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

/** The arguments of `unshare` that keep a small disk at `directory` until standard input ends. */
function smallDiskAt(directory: string): string[] {
  const script = 'mount -t tmpfs -o size=10m,nr_inodes=50 tmpfs "$0" && echo && exec cat';
  return ["--map-root-user", "--mount", "sh", "-c", script, directory];
}

test("the findings of a real filesystem clear when files are removed from it", async (t) => {
  const { world, dataDirectory } = await setUp(t);
  if (spawnSync("unshare", smallDiskAt(dataDirectory)).status !== 0)
    return t.skip("cannot mount a tmpfs in a namespace");
  const holder = spawn("unshare", smallDiskAt(dataDirectory));
  t.after(() => holder.stdin.end());
  await once(holder.stdout, "data");
  const disk = `/proc/${holder.pid}/root${dataDirectory}`;
  const { env } = world;
  const checks = bindChecks(
    { env, dataDirectory, measure: () => measureDisks([disk]) },
    diskChecks,
  );
  const shown = async () =>
    (await runChecks(env.clock, checks)).map((it) => `${it.severity} ${it.check}`).join();
  const other = join(disk, "other");
  const fill = (percent: number) => writeFile(other, Buffer.alloc(percent * 104_858));
  async function clean() {
    await rm(other, { recursive: true });
    assert.equal(await shown(), "");
  }

  assert.equal(await shown(), "");
  await fill(92);
  assert.equal(await shown(), "warning disk-space");
  await assert.rejects(fill(101), { code: "ENOSPC" });
  assert.equal(await shown(), "error disk-space");
  await clean();

  for (let n = 0; n < 46; n += 1) await mkdir(join(other, `${n}`), { recursive: true });
  assert.equal(await shown(), "error disk-inodes");
  await clean();

  for (const day of [1, 2, 3, 4]) {
    await world.drive(env.clock.sleep(dayMs));
    await fill(10 * day);
    assert.equal(await shown(), day < 4 ? "" : "warning disk-filling");
  }
  await clean();
});

test("a burst is no trend, and samples from a wrong clock are dropped", () => {
  const samples = [0, 0, 40, 80, 80].map((used, day): Sample => [day * dayMs, used]);
  assert.equal(dailyGrowth(samples, [4 * dayMs, 80]), 0);
  assert.deepEqual(addSample([[365 * dayMs, 1]], [dayMs, 2]), [[dayMs, 2]]);
});
