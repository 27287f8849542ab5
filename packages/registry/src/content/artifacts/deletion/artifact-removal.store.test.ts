// Deleting an artifact also deletes what only it needs, and nothing else.

import assert from "node:assert/strict";
import test from "node:test";
import { brokenInvariants } from "../../../base/meta/testing/invariants.ts";
import type { MetaWorld, TestManifest } from "../../../base/meta/testing/meta-world.ts";
import {
  failure,
  nowMs,
  pushImage,
  pushManifest,
  repository,
  testImage,
  testIndex,
  undeterminedOnce,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { listManifests } from "../../manifests/manifests.ts";
import { deleteArtifact } from "./artifact-removal.store.ts";

const app = repository("library/app");
const amd = testImage("amd");
const arm = testImage("arm");
const tagged = testImage("tagged");
const index = testIndex([amd, arm, tagged]);
const other = testIndex([arm]);
const sbom = testImage("sbom", { subject: amd });
const signature = testImage("signature", { subject: sbom });
const indexSignature = testImage("of the index", { subject: index });

const remove = ({ store }: MetaWorld, { digest }: TestManifest) =>
  deleteArtifact(store, { repository: app, digest, actor: "x", nowMs });

async function left({ read }: MetaWorld): Promise<string[]> {
  const page = { after: null, limit: 100 };
  const { manifests } = await read((reader) => listManifests(reader, app, page));
  assert.deepEqual(await read(brokenInvariants), []);
  return manifests.map(({ digest }) => digest).sort();
}

const sorted = (...manifests: TestManifest[]) => manifests.map(({ digest }) => digest).sort();

test("an index goes with its signature, and children that nothing else needs with theirs", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    for (const image of [amd, arm, sbom, signature]) await pushImage(store, app, image);
    await pushImage(store, app, tagged, ["kept"]);
    for (const each of [index, other]) value(await pushManifest(store, app, each, []));
    await pushImage(store, app, indexSignature, ["sig"]);
    assert.equal(failure(await remove(meta, amd)), "manifest-in-use");
    value(await remove(meta, index));
    assert.deepEqual(await left(meta), sorted(arm, tagged, other));
    value(await remove(meta, other));
    assert.deepEqual(await left(meta), sorted(tagged));
    assert.equal(failure(await remove(meta, other)), "manifest-unknown");
  }));

test("a deletion that may have committed is not reported as refused", () =>
  withMeta({}, async (meta) => {
    await pushImage(meta.store, app, arm, ["v1"]);
    const store = undeterminedOnce(meta.calm, true, async () => {
      await pushImage(meta.store, app, arm);
      value(await pushManifest(meta.store, app, other, []));
    });
    assert.equal(failure(await remove({ ...meta, store }, arm)), "undetermined");
  }));
