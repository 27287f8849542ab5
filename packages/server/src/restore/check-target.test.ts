import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createFilesystemBlobs } from "@sampan/registry/blobs/filesystem";
import { checkSpace, markerToResume } from "./check-target.ts";

const wanted = { backup: "b1", installation: "i", instance: "a", directory: "/a", blobsDone: 0 };

test("on a shared store, only the directory that began a restore resumes it", () => {
  const marker = { ...wanted, blobsDone: 128 };
  const target = { type: "restoring", marker } as const;
  assert.equal(markerToResume(target, wanted, { isShared: true }), marker);
  const elsewhere = { ...wanted, instance: "b", directory: "/b" };
  assert.throws(
    () => markerToResume(target, elsewhere, { isShared: true }),
    /resume it with its data directory, \/a, or choose an empty database/,
  );
});

test("a disk that is too small for the blobs is refused", async (t) => {
  const root = await mkdtemp(join(tmpdir(), "sampan-restore-"));
  t.after(() => rm(root, { recursive: true }));
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const blobs = createFilesystemBlobs(env, { directory: join(root, "blobs"), pageCacheBytes: 0 });
  await checkSpace(blobs, 1);
  await assert.rejects(checkSpace(blobs, 2 ** 62), { code: "disk-full" });
});
