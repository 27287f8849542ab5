// Foreign layers and the blobs of an index are held, charged and freed like other layers.

import assert from "node:assert/strict";
import test from "node:test";
import { type Digest, mediaTypes } from "@sampan/oci/model";
import {
  app,
  blobBytes,
  by,
  collect,
  createTeam,
  descriptor,
  foreignType,
  imageOf,
  manifestOf,
  runPhase,
  team,
  usedBytes,
} from "../../base/meta/testing/deletion-world.ts";
import { entriesOf } from "../../base/meta/testing/invariants.ts";
import type { MetaWorld, TestManifest } from "../../base/meta/testing/meta-world.ts";
import {
  failure,
  nowMs,
  overlapped,
  pushImage,
  pushManifest,
  repository,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { deleteArtifact } from "../artifacts/deletion/artifact-removal.store.ts";
import { countUsage } from "../quotas/usage-count.store.ts";
import { referenceRows } from "../references.ts";
import { deleteBlob, findBlob, locateBlob, mountBlob } from "./blob-links.ts";
import { blobRecords } from "./blob-records.ts";

const layer = descriptor(foreignType, "windows base");
const one = imageOf("one", [layer]);
const two = imageOf("two", [layer]);
const other = repository("library/other");
const ownBytes = (image: TestManifest) => image.bytes.length + blobBytes;

const has = async ({ read }: MetaWorld, digest: Digest = layer.digest) =>
  (await read((reader) => findBlob(reader, app, digest))) !== null;
const upload = ({ calm }: MetaWorld) => uploadBlobs(calm, app, [layer.digest]);
const remove = async ({ store }: MetaWorld, { digest }: TestManifest) =>
  value(await deleteArtifact(store, { repository: app, digest, ...by }));

function check(name: string, body: (meta: MetaWorld) => Promise<void>): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      await createTeam(meta);
      await body(meta);
    }),
  );
}

async function assertAllFreed(meta: MetaWorld): Promise<void> {
  await collect(meta);
  assert.equal(await usedBytes(meta), 0);
  for (const prefix of [blobRecords.prefix, referenceRows.prefix, "SV\x01"]) {
    assert.deepEqual(await meta.read((reader) => entriesOf(reader, prefix)), []);
  }
}

const arrivals: Record<string, (meta: MetaWorld) => Promise<void>> = {
  "uploaded before the manifest": async (meta) => {
    await upload(meta);
    await pushImage(meta.store, app, one, ["v1"]);
  },
  "marked as unused before the manifest": async (meta) => {
    await upload(meta);
    await runPhase(meta, "mark");
    await pushImage(meta.store, app, one, ["v1"]);
  },
  "uploaded after the manifest": async (meta) => {
    await pushImage(meta.store, app, one, ["v1"]);
    assert.equal(await usedBytes(meta), ownBytes(one));
    await upload(meta);
    assert.equal(await usedBytes(meta), ownBytes(one) + blobBytes);
  },
  "mounted after the manifest": async (meta) => {
    await uploadBlobs(meta.calm, other, [layer.digest]);
    await pushImage(meta.store, app, one, ["v1"]);
    value(
      await mountBlob(meta.store, { from: other, repository: app, digest: layer.digest, nowMs }),
    );
  },
  "uploaded while the manifest is pushed": async (meta) => {
    await uploadBlobs(meta.calm, app, one.blobs);
    value(
      await pushManifest(
        overlapped(meta.store, () => upload(meta)),
        app,
        one,
        ["v1"],
      ),
    );
  },
};

for (const [name, arrive] of Object.entries(arrivals)) {
  check(`a foreign layer ${name} lives as long as its image`, async (meta) => {
    await arrive(meta);
    await runPhase(meta, "mark");
    assert.ok(await has(meta));
    await collect(meta);
    assert.ok(await has(meta));
    const deleted = await deleteBlob(meta.store, { repository: app, digest: layer.digest, nowMs });
    assert.equal(failure(deleted), "blob-in-use");
    assert.equal(await usedBytes(meta), ownBytes(one) + blobBytes);
    const counted = await meta.read((reader) => countUsage(reader, team, 100));
    assert.equal(counted.bytes, ownBytes(one) + blobBytes);
    await remove(meta, one);
    await assertAllFreed(meta);
  });
}

for (const [first, second] of [
  [one, two],
  [two, one],
] as const) {
  check(`a late layer of two images outlives ${first === one ? "one" : "two"}`, async (meta) => {
    for (const image of [one, two]) await pushImage(meta.store, app, image);
    await upload(meta);
    await collect(meta);
    await remove(meta, first);
    assert.equal(await usedBytes(meta), ownBytes(second) + blobBytes);
    await collect(meta);
    assert.ok(await has(meta));
    await remove(meta, second);
    await assertAllFreed(meta);
  });
}

check(
  "listing a layer neither exposes nor retains a blob that the repository lacks",
  async (meta) => {
    await uploadBlobs(meta.calm, other, [layer.digest]);
    await upload(meta);
    value(await deleteBlob(meta.store, { repository: app, digest: layer.digest, nowMs }));
    await pushImage(meta.store, app, one, ["v1"]);
    assert.equal(await has(meta), false);
    await collect(meta);
    assert.equal(await meta.read((reader) => locateBlob(reader, layer.digest)), null);
    assert.equal(await usedBytes(meta), ownBytes(one));
    await remove(meta, one);
    await assertAllFreed(meta);
  },
);

check("an index of blobs, as BuildKit's cache, needs them and holds them", async (meta) => {
  const entries = [
    descriptor(mediaTypes.ociLayerGzip, "cached layer"),
    descriptor("application/vnd.buildkit.cacheconfig.v0", "cache config"),
  ];
  const digests = entries.map(({ digest }) => digest);
  const cache = manifestOf({ mediaType: mediaTypes.ociIndex, manifests: entries }, digests);
  assert.equal(failure(await pushManifest(meta.store, app, cache)), "manifest-blob-unknown");
  await pushImage(meta.store, app, cache, ["cache"]);
  await collect(meta);
  for (const digest of digests) assert.ok(await has(meta, digest));
  assert.equal(await usedBytes(meta), cache.bytes.length + 2 * blobBytes);
  await remove(meta, cache);
  await assertAllFreed(meta);
});
