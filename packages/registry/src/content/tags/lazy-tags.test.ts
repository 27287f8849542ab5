// The records of copies, and the names that lead to them.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import {
  failure,
  nowMs,
  overlapped,
  pushImage,
  repository,
  type TestManifest,
  tag,
  testImage,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { findOrigin, hasCopies } from "../manifests/lazy-copies.ts";
import { putManifest } from "../manifests/manifest-push.ts";
import { deleteManifest } from "../manifests/manifest-removal.ts";
import { countArtifacts } from "../manifests/push-times.ts";
import { listTagsAndCopies, resolveLazyTag } from "./lazy-tags.ts";

const app = repository("library/app");
const [original, copy, other] = [testImage("original"), testImage("copy"), testImage("other")];
const by = { repository: app, actor: "tester", nowMs };

function attach(store: Store, { digest, manifest, bytes }: TestManifest) {
  const content = { type: "inline", bytes } as const;
  const push = { ...by, tags: [], digest, manifest, bytes: bytes.length, content };
  return putManifest(store, {
    ...push,
    origin: { type: "conversion", convertedFrom: original.digest },
  });
}

async function pushWithCopy(store: Store, tags: readonly string[]): Promise<void> {
  await pushImage(store, app, original, tags);
  await uploadBlobs(store, app, copy.blobs);
  value(await attach(store, copy));
}

test("a name follows its tag, and a stored tag of that name wins", () =>
  withMeta({}, async ({ store, read }) => {
    const resolve = async (name: string) =>
      (await read((reader) => resolveLazyTag(reader, app, tag(name))))?.copy ?? null;
    await pushWithCopy(store, ["v1", "latest", "own-esgz"]);
    assert.equal(await read((reader) => countArtifacts(reader, app)), 1);
    assert.equal(await resolve("v1-esgz"), copy.digest);
    assert.equal(await resolve("latest-esgz"), copy.digest);
    assert.equal(await resolve("own-esgz-esgz"), null);
    await pushImage(store, app, other, ["latest", "v1-esgz"]);
    assert.equal(await resolve("latest-esgz"), null);
    assert.equal(await resolve("v1-esgz"), null);
  }));

test("the tag list has each name once and in order, from any start and in pages of any size", () =>
  withMeta({}, async ({ store, read }) => {
    const [fits, tooLong] = ["x".repeat(123), "y".repeat(124)];
    const converted = ["v1", "v1-a", "v1-e", "v1-z", "v1.0", "v", "w", fits];
    const plain = ["a", "v1-b", "w-esgz", "z"];
    await pushWithCopy(store, [...converted, tooLong, "own-esgz"]);
    await pushImage(store, app, other, plain);
    const names = converted.map((name) => `${name}-esgz`);
    const all = [...new Set([...converted, ...names, ...plain, tooLong, "own-esgz"])].sort();
    for (const after of [null, "", "v1-", "v1-esg", "é", ...all]) {
      for (const limit of [1, 3, 100]) {
        const page = await read((reader) => listTagsAndCopies(reader, app, { after, limit }));
        const rest = all.filter((name) => name > (after ?? ""));
        const tags = rest.slice(0, limit);
        const more = rest.length > limit;
        assert.deepEqual(page, { json: JSON.stringify(tags), last: tags.at(-1) ?? null, more });
      }
    }
  }));

test("a copy is not attached to an original that is deleted meanwhile, or that has another", () =>
  withMeta({}, async ({ store, calm, read }) => {
    await pushImage(store, app, original);
    await uploadBlobs(store, app, [...copy.blobs, ...other.blobs]);
    const racing = overlapped(store, async () => {
      value(await deleteManifest(calm, { ...by, digest: original.digest }));
    });
    assert.equal(failure(await attach(racing, copy)), "content-unknown");
    assert.equal(await read((reader) => hasCopies(reader, app)), false);
    await pushWithCopy(store, []);
    assert.equal(failure(await attach(store, other)), "content-unknown");
  }));

test("a copy that a user pushes, before or after, is an artifact too", async () => {
  for (const isBefore of [true, false]) {
    await withMeta({}, async ({ store, read }) => {
      if (isBefore) await pushImage(store, app, copy);
      await pushWithCopy(store, ["v1"]);
      if (!isBefore) await pushImage(store, app, copy);
      const origin = await read((reader) => findOrigin(reader, { ...by, digest: copy.digest }));
      assert.deepEqual(origin, { original: original.digest, isPushed: true });
      assert.equal(await read((reader) => countArtifacts(reader, app)), 2);
      value(await deleteManifest(store, { ...by, digest: copy.digest }));
      assert.equal(await read((reader) => hasCopies(reader, app)), false);
    });
  }
});
