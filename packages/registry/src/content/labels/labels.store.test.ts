// Labels: an artifact has a label only as long as both exist.

import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  failure,
  type MetaWorld,
  nowMs,
  overlapped,
  persist,
  pushImage,
  repository,
  testImage,
  undeterminedOnce,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { deleteManifest } from "../manifests/manifest-removal.ts";
import {
  addArtifactLabel,
  labelsOfArtifacts,
  removeArtifactLabel,
} from "./artifact-labels.store.ts";
import { changeLabel, createLabel, deleteLabel, findLabel, listLabels } from "./labels.store.ts";

const by = { actor: "admin", nowMs };
const fields = { description: "", color: "#fff", ...by };
const app = repository("library/app");
const image = testImage("app");
const onApp = { repository: app, digest: image.digest, ...by };

async function addGlobal({ store }: MetaWorld, name: string): Promise<number> {
  return value(await createLabel(store, { name, project: null, ...fields })).id;
}

async function namesOn({ read }: MetaWorld): Promise<string[]> {
  const [labels = []] = await read((reader) => labelsOfArtifacts(reader, app, [image.digest]));
  return labels.map(({ name }) => name);
}

async function assertSound({ read }: MetaWorld): Promise<void> {
  assert.deepEqual(await read(brokenInvariants), []);
}

test("a label has its name alone in its scope, and keeps its number when it is renamed", () =>
  withMeta({}, async (meta) => {
    const { store, read } = meta;
    const id = await addGlobal(meta, "tested");
    await addGlobal(meta, "old");
    const again = { name: "tested", project: null, ...fields };
    assert.equal(failure(await createLabel(store, again)), "label-exists");
    const project = value(
      await createProject(store, { name: "team" as ProjectName, public: false, ...by }),
    );
    value(await createLabel(store, { ...again, project: { id: project.id, name: project.name } }));
    assert.equal(failure(await changeLabel(store, { id, ...fields, name: "old" })), "label-exists");
    value(await changeLabel(store, { id, ...fields, name: "approved" }));
    const names = (await read((reader) => listLabels(reader, null))).map(({ name }) => name);
    assert.deepEqual(names, ["approved", "old"]);
    value(await createLabel(store, again));
    await assertSound(meta);
  }));

test("a label is put on an artifact once, and taken off", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    const labelId = await addGlobal(meta, "tested");
    const what = { ...onApp, labelId };
    assert.equal(failure(await addArtifactLabel(store, what)), "manifest-unknown");
    await pushImage(store, app, image);
    value(await addArtifactLabel(store, what));
    assert.equal(failure(await addArtifactLabel(store, what)), "label-added");
    assert.deepEqual(await namesOn(meta), ["tested"]);
    value(await removeArtifactLabel(store, what));
    assert.equal(failure(await removeArtifactLabel(store, what)), "label-not-added");
    assert.deepEqual(await namesOn(meta), []);
    await assertSound(meta);
  }));

test("a project's label is for its own artifacts", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    const name = "team" as ProjectName;
    const { id } = value(await createProject(store, { name, public: false, ...by }));
    const label = value(await createLabel(store, { name: "x", project: { id, name }, ...fields }));
    await pushImage(store, app, image);
    const added = await addArtifactLabel(store, { ...onApp, labelId: label.id });
    assert.equal(failure(added), "label-unknown");
  }));

test("nothing is left of a label that is deleted, nor of an artifact's labels", () =>
  withMeta({}, async (meta) => {
    const { store, read } = meta;
    const first = await addGlobal(meta, "first");
    const second = await addGlobal(meta, "second");
    await pushImage(store, app, image);
    for (const labelId of [first, second]) {
      value(await addArtifactLabel(store, { ...onApp, labelId }));
    }
    value(await deleteLabel(store, { id: first, ...by }));
    assert.equal(failure(await deleteLabel(store, { id: first, ...by })), "label-unknown");
    assert.equal(await read((reader) => findLabel(reader, first)), null);
    assert.deepEqual(await namesOn(meta), ["second"]);
    value(await deleteManifest(store, onApp));
    assert.deepEqual(await namesOn(meta), []);
    await assertSound(meta);
  }));

test("a label that is deleted while it is put on an artifact is on none", () =>
  withMeta({}, async (meta) => {
    const { store, calm } = meta;
    const labelId = await addGlobal(meta, "tested");
    await pushImage(store, app, image);
    const crossed = overlapped(store, async () => {
      value(await deleteLabel(calm, { id: labelId, ...by }));
    });
    const added = await addArtifactLabel(crossed, { ...onApp, labelId });
    assert.equal(failure(added), "label-unknown");
    await assertSound(meta);
  }));

test("an artifact that is deleted while it gets a label has none", () =>
  withMeta({}, async (meta) => {
    const { store, calm } = meta;
    const labelId = await addGlobal(meta, "tested");
    await pushImage(store, app, image);
    const crossed = overlapped(store, async () => {
      value(await deleteManifest(calm, onApp));
    });
    const added = await addArtifactLabel(crossed, { ...onApp, labelId });
    assert.equal(failure(added), "manifest-unknown");
    await assertSound(meta);
  }));

for (const committed of [true, false]) {
  test(`a label whose fate was unknown is made once (committed: ${committed})`, () =>
    withMeta({}, async (meta) => {
      const unsure = undeterminedOnce(meta.store, committed, async () => {});
      const made = await persist(() =>
        createLabel(unsure, { name: "tested", project: null, ...fields }),
      );
      const labels = await meta.read((reader) => listLabels(reader, null));
      assert.deepEqual(labels, [value(made)]);
    }));
}

test("a project's labels go with it, however many", () =>
  withMeta({}, async (meta) => {
    const { env, store, read } = meta;
    const name = "team" as ProjectName;
    const { id } = value(await createProject(store, { name, public: false, ...by }));
    const project = { id, name };
    for (let count = 0; count < 201; count += 1) {
      value(await createLabel(store, { name: `label ${count}`, project, ...fields }));
    }
    value(await deleteProject(env, store, { name, actor: "admin" }));
    assert.deepEqual(await read((reader) => listLabels(reader, project)), []);
    value(await createProject(store, { name, public: false, ...by }));
    const late = { name: "late", project, ...fields };
    assert.equal(failure(await createLabel(store, late)), "project-unknown");
    await assertSound(meta);
  }));
