// Artifact copies in virtual time: a copy is complete or untagged, even if the source changes.

import assert from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { mediaTypes } from "@sampan/oci/model";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import {
  collect,
  descriptor,
  foreignType,
  imageOf,
  manifestOf,
} from "../../../base/meta/testing/deletion-world.ts";
import { brokenInvariants } from "../../../base/meta/testing/invariants.ts";
import type { MetaWorld, TestManifest } from "../../../base/meta/testing/meta-world.ts";
import {
  nowMs,
  pushImage,
  pushManifest,
  repository,
  tag,
  testImage,
  testIndex,
  uploadBlobs,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { findBlob } from "../../blobs/blob-links.ts";
import { pushTagsMax } from "../../manifests/manifest-push.ts";
import { listManifests, statManifest } from "../../manifests/manifests.ts";
import { deleteRepository } from "../../repositories/repository-deletion.store.ts";
import { listTagsOf } from "../../tags/tags.ts";
import { createArtifactContent } from "../artifact-content.ts";
import { deleteArtifact } from "../deletion/artifact-removal.store.ts";
import { copyArtifact } from "./artifact-copy.api.ts";

const from = repository("library/from");
const to = repository("library/to");
const amd = testImage("amd");
const arm = testImage("arm");
const index = testIndex([amd, arm]);
const sbom = testImage("sbom", { subject: amd });
const signature = testImage("signature", { subject: index });
const whole = [amd, arm, index, sbom, signature];

async function pushSource({ calm }: MetaWorld): Promise<void> {
  for (const image of [amd, arm, sbom, signature]) await pushImage(calm, from, image);
  value(await pushManifest(calm, from, index, ["v1", "latest"]));
}

function copyWith({ env }: MetaWorld, store: Store) {
  const artifactContent = createArtifactContent(env, { store, blobs: createMemoryBlobs(env) });
  const copy = { from, to, digest: index.digest, actor: "x", nowMs };
  return copyArtifact({ store, artifactContent }, copy);
}

async function copied({ read }: MetaWorld): Promise<number> {
  const page = { after: null, limit: 2_000 };
  assert.deepEqual(await read(brokenInvariants), []);
  return (await read((reader) => listManifests(reader, to, page))).manifests.length;
}

const isNamed = ({ read }: MetaWorld) =>
  read((reader) => statManifest(reader, to, { type: "tag", tag: tag("v1") }));

test("an index is copied with its children, its tags, and what is about any of them", () =>
  withMeta({}, async (meta) => {
    await pushSource(meta);
    for (let count = 0; count < 2; count += 1) {
      value(await copyWith(meta, meta.store));
      assert.equal(await copied(meta), whole.length);
      assert.equal((await isNamed(meta))?.digest, index.digest);
    }
    value(await deleteRepository(meta.store, { repository: from, actor: "x", nowMs }));
    assert.equal(await copied(meta), whole.length);
  }));

test("a copy includes uploaded foreign layers and the blobs of an index", () =>
  withMeta({}, async (meta) => {
    const uploaded = descriptor(foreignType, "uploaded");
    const cached = descriptor("application/vnd.buildkit.cacheconfig.v0", "cache config");
    const image = imageOf("windows", [uploaded, descriptor(foreignType, "absent")]);
    const cache = manifestOf({ manifests: [cached] });
    await uploadBlobs(meta.calm, from, [uploaded.digest, cached.digest]);
    const artifactContent = createArtifactContent(meta.env, {
      store: meta.store,
      blobs: createMemoryBlobs(meta.env),
    });
    for (const manifest of [image, cache]) {
      await pushImage(meta.calm, from, manifest);
      const copy = { from, to, digest: manifest.digest, actor: "x", nowMs };
      value(await copyArtifact({ store: meta.store, artifactContent }, copy));
    }
    value(await deleteRepository(meta.store, { repository: from, actor: "x", nowMs }));
    await collect(meta);
    assert.equal(await copied(meta), 2);
    for (const { digest } of [uploaded, cached]) {
      assert.notEqual(await meta.read((reader) => findBlob(reader, to, digest)), null);
    }
  }));

test("a copy includes every accessory tag, also of an accessory that two images share", () =>
  withMeta({}, async (meta) => {
    await pushSource(meta);
    const tagOf = (subject: TestManifest, suffix: string) =>
      subject.digest.replace(":", "-") + suffix;
    const attached = new Map([
      [testImage("attestation"), [tagOf(index, ".att")]],
      [testImage("shared sbom"), [tagOf(amd, ".sbom"), tagOf(arm, ".sbom")]],
      [testIndex([signature, index]), [tagOf(index, "")]],
    ]);
    for (const [manifest, tags] of attached) await pushImage(meta.calm, from, manifest, tags);
    value(await copyWith(meta, meta.store));
    for (const [{ digest }, tags] of attached) {
      for (const name of tags) {
        const reference = { type: "tag", tag: tag(name) } as const;
        const found = await meta.read((reader) => statManifest(reader, to, reference));
        assert.equal(found?.digest, digest, name);
      }
    }
    assert.equal(await copied(meta), whole.length + attached.size);
  }));

test("a copy includes more than 1,000 referrers and tags", () =>
  withMeta({}, async (meta) => {
    await pushSource(meta);
    const names = Array.from({ length: 1_001 }, (_, number) => `n${number}`);
    const subject = {
      mediaType: mediaTypes.ociIndex,
      digest: index.digest,
      size: index.bytes.length,
    };
    for (const name of names) {
      const referrer = manifestOf({ manifests: [], subject, annotations: { name } });
      value(await pushManifest(meta.calm, from, referrer));
    }
    for (let start = 0; start < names.length; start += pushTagsMax) {
      value(await pushManifest(meta.calm, from, index, names.slice(start, start + pushTagsMax)));
    }
    value(await copyWith(meta, meta.calm));
    assert.equal(await copied(meta), whole.length + names.length);
    const of = { digest: index.digest, limit: 2_000 };
    assert.equal(
      (await meta.read((reader) => listTagsOf(reader, to, of))).length,
      names.length + 2,
    );
  }));

/** Lets `between` run before the transaction number `at`. */
function interrupted(store: Store, at: number, between: () => Promise<unknown>): Store {
  let count = 0;
  return {
    snapshot: (moment) => store.snapshot(moment),
    outlive: () => store.outlive(),
    close: () => store.close(),
    async transact(fn) {
      if (count++ === at) await between();
      return store.transact(fn);
    },
  };
}

test("a source that is deleted on the way leaves a copy that is whole or has no name", async () => {
  const outcomes = new Set<string>();
  for (let at = 0; at < 20; at += 1) {
    await withMeta({}, async (meta) => {
      await pushSource(meta);
      const store = interrupted(meta.store, at, () =>
        deleteRepository(meta.calm, { repository: from, actor: "x", nowMs }),
      );
      const done = await copyWith(meta, store);
      const count = await copied(meta);
      assert.equal((await isNamed(meta)) !== null, done.ok);
      if (done.ok) assert.equal(count, whole.length);
      outcomes.add(done.ok ? "copied" : done.error.code);
    });
  }
  assert.ok(outcomes.has("copied") && outcomes.size > 1, [...outcomes].join());
});

test("a target's artifact that is deleted on the way never comes back without its signature", async () => {
  const outcomes = new Set<string>();
  for (let at = 0; at < 6; at += 1) {
    await withMeta({}, async (meta) => {
      await pushSource(meta);
      value(await copyWith(meta, meta.calm));
      // The tags keep the children, so the index can be pushed again.
      value(await pushManifest(meta.calm, to, amd, ["amd"]));
      value(await pushManifest(meta.calm, to, arm, ["arm"]));
      const store = interrupted(meta.calm, at, () =>
        deleteArtifact(meta.calm, { repository: to, digest: index.digest, actor: "x", nowMs }),
      );
      const done = await copyWith(meta, store);
      if (done.ok) assert.equal(await copied(meta), whole.length, `before transaction ${at}`);
      assert.equal((await isNamed(meta)) !== null, done.ok);
      outcomes.add(done.ok ? "copied" : done.error.code);
    });
  }
  assert.ok(outcomes.has("copied"));
});
