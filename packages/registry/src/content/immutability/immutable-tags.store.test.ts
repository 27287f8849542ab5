// Immutable tags: no operation moves or deletes one, and a rule applies to the transactions that
// begin after it.

import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  failure,
  type MetaWorld,
  nowMs,
  overlapped,
  pushImage,
  pushManifest,
  repository,
  tag,
  testImage,
  undeterminedOnce,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { deleteManifest, deleteTag } from "../manifests/manifest-removal.ts";
import { deleteRepository } from "../repositories/repository-deletion.store.ts";
import { createTag } from "../tags/tag-creation.ts";
import {
  createImmutableRule,
  deleteImmutableRule,
  listImmutableRules,
} from "./immutable-tags.store.ts";

const project = "library" as ProjectName;
const by = { actor: "admin", nowMs };
const app = repository("library/app");
const one = testImage("one");
const two = testImage("two");
const rule = {
  disabled: false,
  repositories: { pattern: "app", excludes: false },
  tags: { pattern: "v*", excludes: false },
};

async function withRule(meta: MetaWorld, change: Partial<typeof rule> = {}): Promise<number> {
  const { store } = meta;
  await uploadBlobs(store, app, two.blobs);
  await pushImage(store, app, one, ["v1", "latest"]);
  return value(await createImmutableRule(store, { project, rule: { ...rule, ...change }, ...by }));
}

test("an immutable tag is not moved, but made, and pushed again", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    await withRule(meta);
    assert.equal(failure(await pushManifest(store, app, two, ["v1"])), "tag-immutable");
    assert.equal(failure(await pushManifest(store, app, two, ["latest", "v1"])), "tag-immutable");
    value(await pushManifest(store, app, one, ["v1"]));
    value(await pushManifest(store, app, two, ["v2", "latest"]));
    assert.equal(failure(await pushManifest(store, app, one, ["v2"])), "tag-immutable");
    assert.deepEqual(await meta.read(brokenInvariants), []);
  }));

test("an immutable tag is not deleted, nor what it points at", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    const id = await withRule(meta);
    const remove = async () => [
      await deleteTag(store, { repository: app, tag: tag("v1"), ...by }),
      await deleteManifest(store, { repository: app, digest: one.digest, ...by }),
      await deleteRepository(store, { repository: app, ...by }),
    ];
    assert.deepEqual((await remove()).map(failure), Array(3).fill("tag-immutable"));
    value(await deleteTag(store, { repository: app, tag: tag("latest"), ...by }));
    value(await deleteImmutableRule(store, { project, id, ...by }));
    value(await deleteRepository(store, { repository: app, ...by }));
    assert.deepEqual(await meta.read(brokenInvariants), []);
  }));

for (const change of [
  { disabled: true },
  { repositories: { pattern: "app", excludes: true } },
  { tags: { pattern: "v*", excludes: true } },
]) {
  test(`a rule does not hold for others: ${JSON.stringify(change)}`, () =>
    withMeta({}, async (meta) => {
      await withRule(meta, change);
      value(await pushManifest(meta.store, app, two, ["v1"]));
    }));
}

test("a push that a rule meets on its way counts as before it", () =>
  withMeta({}, async (meta) => {
    const { store, calm } = meta;
    await uploadBlobs(store, app, two.blobs);
    await pushImage(store, app, one, ["v1"]);
    const crossed = overlapped(store, async () => {
      value(await createImmutableRule(calm, { project, rule, ...by }));
    });
    value(await pushManifest(crossed, app, two, ["v1"]));
    assert.equal(failure(await pushManifest(store, app, one, ["v1"])), "tag-immutable");
  }));

test("a project has fifteen rules, which go with it", () =>
  withMeta({}, async (meta) => {
    const { env, store, read } = meta;
    const team = "team" as ProjectName;
    value(await createProject(store, { name: team, public: false, ...by }));
    const add = (pattern: string) => {
      const own = { ...rule, tags: { pattern, excludes: false } };
      return createImmutableRule(store, { project: team, rule: own, ...by });
    };
    for (let count = 0; count < 15; count += 1) value(await add(`v${count}`));
    assert.equal(failure(await add("v0")), "rule-exists");
    assert.equal(failure(await add("v15")), "rules-too-many");
    value(await deleteProject(env, store, { name: team, actor: "admin" }));
    value(await createProject(store, { name: team, public: false, ...by }));
    assert.deepEqual(await read((reader) => listImmutableRules(reader, team)), []);
  }));

for (const committed of [true, false]) {
  test(`a rule and a tag whose fate was unknown are made once (committed: ${committed})`, () =>
    withMeta({}, async (meta) => {
      const unsure = () => undeterminedOnce(meta.store, committed, async () => {});
      value(await createImmutableRule(unsure(), { project, rule, ...by }));
      const rules = await meta.read((reader) => listImmutableRules(reader, project));
      assert.equal(rules.length, 1);
      await pushImage(meta.store, app, one);
      const what = { repository: app, digest: one.digest, tag: tag("v1"), ...by };
      value(await createTag(unsure(), what));
      assert.equal(failure(await createTag(meta.store, what)), "tag-exists");
    }));
}

test("a tag that is made while its manifest is deleted is none", () =>
  withMeta({}, async (meta) => {
    const { store, calm } = meta;
    await pushImage(store, app, one);
    const what = { repository: app, digest: one.digest, ...by };
    const crossed = overlapped(store, async () => {
      value(await deleteManifest(calm, what));
    });
    assert.equal(
      failure(await createTag(crossed, { ...what, tag: tag("v1") })),
      "manifest-unknown",
    );
    assert.deepEqual(await meta.read(brokenInvariants), []);
  }));
