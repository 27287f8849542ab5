import assert from "node:assert/strict";
import { mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { ReadProbe } from "./rocksdb-probe.ts";

test("the read probe reads 1 MiB of the SST files, and skips one that has gone", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "read-probe-"));
  t.after(() => rm(directory, { recursive: true }));
  const probe = new ReadProbe(createSimulatedWorld(1).env.random, directory);
  await writeFile(join(directory, "LOCK"), "other");
  assert.equal(await probe.run(), 0);
  await symlink("gone", join(directory, "000001.sst"));
  assert.equal(await probe.run(), 0);
  await writeFile(join(directory, "gone"), Buffer.alloc(200_001));
  // The first run finds out whether the file system has direct IO.
  await probe.run();
  assert.equal(await probe.run(), 1024 * 1024);
});
