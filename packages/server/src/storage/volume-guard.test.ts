import assert from "node:assert/strict";
import { mkdtemp, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createFilesystemBlobs } from "@sampan/registry/blobs/filesystem";
import { directoryClaims } from "./directory-claims.ts";
import { guardVolume } from "./volume-guard.ts";

test("no blob is written to another device, unless that has the claim", async (t) => {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const directory = await mkdtemp(join(tmpdir(), "sampan-volume-"));
  t.after(() => rm(directory, { recursive: true }));
  const { dev } = await stat(directory, { bigint: true });
  const claims = directoryClaims(directory);
  const blobs = createFilesystemBlobs(env, { directory, pageCacheBytes: 0 });
  const emptied = guardVolume(blobs, { directory, claims, device: dev });
  const unmounted = guardVolume(blobs, { directory, claims, device: dev + 1n });

  await (await emptied.create()).commit();
  assert.equal(await unmounted.isDetached?.(), true);
  await assert.rejects(unmounted.create(), /is not mounted/);

  await claims.add(env.random.uuid());
  assert.equal(await unmounted.isDetached?.(), false);
  await (await unmounted.create()).commit();
  assert.equal((await blobs.list(null, 9)).length, 2);
});
