// Artifacts of a repository or project are listed newest push first, at any page offset.

import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import type { MetaWorld } from "../../base/meta/testing/meta-world.ts";
import {
  nowMs,
  repository,
  testImage,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { putManifest } from "./manifest-push.ts";
import { deleteManifest } from "./manifest-removal.ts";
import { countPushes, listByPushTime } from "./push-times.ts";

const app = repository("library/app");
const tool = repository("library/tool");

async function pushAt(meta: MetaWorld, to: typeof app, [name, ms]: [string, number]) {
  const image = testImage(name);
  await uploadBlobs(meta.store, to, image.blobs);
  const content = { type: "inline", bytes: image.bytes } as const;
  const { digest, manifest } = image;
  const push = { repository: to, tags: [], digest, manifest, bytes: image.bytes.length, content };
  value(await putManifest(meta.store, { ...push, actor: "tester", nowMs: nowMs + ms }));
  return digest;
}

test("the newest push comes first, whatever was pushed when, and a page is any part of it", () =>
  withMeta({}, async (meta) => {
    const b = await pushAt(meta, app, ["b", 2_000]);
    const a = await pushAt(meta, app, ["a", 1_000]);
    const d = await pushAt(meta, app, ["d", 300_000]);
    const c = await pushAt(meta, tool, ["c", 3_000]);
    // Pushes an existing manifest again, later.
    await pushAt(meta, app, ["a", 900_000]);
    const list = async (of: Parameters<typeof listByPushTime>[1], skip: number, limit: number) => {
      const page = await meta.read((reader) => listByPushTime(reader, of, { skip, limit }));
      return [page.total, ...page.artifacts.map(({ digest }) => digest)];
    };
    const library = { project: "library" as ProjectName };
    assert.deepEqual(await list({ repository: app }, 0, 9), [3, d, b, a]);
    assert.deepEqual(await list({ repository: app }, 1, 1), [3, b]);
    assert.deepEqual(await list({ repository: app }, 3, 9), [3]);
    assert.deepEqual(await list(library, 0, 9), [4, d, c, b, a]);
    const pushes = (of: typeof app) => meta.read((reader) => countPushes(reader, of));
    assert.deepEqual(await pushes(app), { count: 3, newestMs: nowMs + 300_000 });

    value(await deleteManifest(meta.store, { repository: app, digest: d, actor: "x", nowMs }));
    assert.deepEqual(await list(library, 1, 2), [3, b, a]);
    assert.deepEqual(await pushes(app), { count: 2, newestMs: nowMs + 2_000 });
    assert.deepEqual(await pushes(repository("a/b")), { count: 0, newestMs: null });
    assert.deepEqual(await meta.read(brokenInvariants), []);
  }));
