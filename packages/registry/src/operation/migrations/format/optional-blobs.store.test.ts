// The migration from format 2 protects the foreign layers that are already stored.

import assert from "node:assert/strict";
import test from "node:test";
import type { RepositoryName } from "@sampan/oci/model";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { formatRecord } from "../../../base/meta/format.ts";
import {
  app,
  blobBytes,
  by,
  collect,
  createTeam,
  descriptor,
  foreignType,
  imageOf,
  runPhase,
  usedBytes,
} from "../../../base/meta/testing/deletion-world.ts";
import type { MetaWorld } from "../../../base/meta/testing/meta-world.ts";
import {
  pushImage,
  repository,
  uploadBlobs,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { deleteArtifact } from "../../../content/artifacts/deletion/artifact-removal.store.ts";
import { findBlob } from "../../../content/blobs/blob-links.ts";
import type { ManifestContent } from "../../../content/manifests/content-records.ts";
import { putManifest } from "../../../content/manifests/manifest-push.ts";
import { upgrade } from "./upgrade.store.ts";

const layer = descriptor(foreignType, "windows base");
const image = imageOf("windows", [layer, descriptor(foreignType, "never uploaded")]);
const inline: ManifestContent = { type: "inline", bytes: image.bytes };
const second = repository("team/second");

/** Format 2 wrote the records of an image as if it had no foreign layers. */
async function pushAsFormat2({ calm }: MetaWorld, to: RepositoryName, content: ManifestContent) {
  await uploadBlobs(calm, to, [...image.blobs, layer.digest]);
  const { manifest } = imageOf("windows", []);
  const { digest, bytes } = image;
  value(
    await putManifest(calm, {
      repository: to,
      tags: [],
      digest,
      manifest,
      bytes: bytes.length,
      content,
      ...by,
    }),
  );
  await setFormat2(calm);
}

const setFormat2 = (store: MetaWorld["calm"]) =>
  store.transact(async (transaction) => transaction.put(formatRecord.key(null), Uint8Array.of(2)));

const has = async ({ read }: MetaWorld, to: RepositoryName) =>
  (await read((reader) => findBlob(reader, to, layer.digest))) !== null;

for (const isMarked of [false, true]) {
  for (const isLarge of [false, true]) {
    const name = `${isMarked ? "a marked" : "a live"} layer of ${isLarge ? "a large" : "an inline"} manifest`;
    test(`${name} survives garbage collection after the migration`, () =>
      withMeta({}, async (meta) => {
        await createTeam(meta);
        const blobs = createMemoryBlobs(meta.env);
        const file = await blobs.create();
        await file.append(image.bytes);
        await file.commit();
        const content: ManifestContent = isLarge
          ? { type: "location", location: file.location }
          : inline;
        for (const to of [app, second]) await pushAsFormat2(meta, to, content);
        if (isMarked) await runPhase(meta, "mark");
        assert.equal(await has(meta, app), !isMarked);

        // The second run stands for a migration that was interrupted and starts over.
        for (let run = 0; run < 2; run += 1) {
          await setFormat2(meta.calm);
          value(await upgrade(meta.store, { blobs }));
          for (const to of [app, second]) assert.ok(await has(meta, to));
          assert.equal(await usedBytes(meta), image.bytes.length + 2 * blobBytes);
        }
        await collect(meta);
        for (const to of [app, second]) {
          assert.ok(await has(meta, to));
          value(await deleteArtifact(meta.store, { repository: to, digest: image.digest, ...by }));
        }
        await collect(meta);
        assert.equal(await has(meta, app), false);
        assert.equal(await usedBytes(meta), 0);
      }));
  }
}

test("a large manifest needs the blob store, but a lost one does not stop the migration", () =>
  withMeta({}, async (meta) => {
    await createTeam(meta);
    const blobs = createMemoryBlobs(meta.env);
    const { location } = await blobs.create();
    await blobs.delete(location);
    await pushAsFormat2(meta, app, { type: "location", location });
    await assert.rejects(upgrade(meta.store), /without the blob store/);
    value(await upgrade(meta.store, { blobs }));
    assert.equal(value(await upgrade(meta.store)), 0);
  }));

test("a manifest that was deleted before the migration holds its layer when pushed again", () =>
  withMeta({}, async (meta) => {
    await createTeam(meta);
    await pushAsFormat2(meta, app, inline);
    const deletion = { repository: app, digest: image.digest, ...by };
    value(await deleteArtifact(meta.store, deletion));
    value(await upgrade(meta.store));
    await pushImage(meta.store, app, image);
    await collect(meta);
    assert.ok(await has(meta, app));
    value(await deleteArtifact(meta.store, deletion));
    assert.equal(await usedBytes(meta), 0);
  }));

test("a manifest that was damaged during the migration holds its layer when pushed again", () =>
  withMeta({}, async (meta) => {
    await createTeam(meta);
    const damaged = imageOf("windows", [descriptor(foreignType, "a wrong digest")]);
    await pushAsFormat2(meta, app, { type: "inline", bytes: damaged.bytes });
    value(await upgrade(meta.store));
    await pushImage(meta.store, app, image);
    await collect(meta);
    assert.ok(await has(meta, app));
    value(await deleteArtifact(meta.store, { repository: app, digest: image.digest, ...by }));
    await collect(meta);
    assert.equal(await has(meta, app), false);
    assert.equal(await usedBytes(meta), 0);
  }));
