// What the replay repeats by itself, and what it leaves alone.

import assert from "node:assert/strict";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { nowMs, value } from "../../base/meta/testing/meta-world.ts";
import type { Visibility } from "../../base/schema/project-visibility.ts";
import {
  changeProject,
  effectiveVisibility,
  findProject,
} from "../../base/settings/projects/projects.store.ts";
import { manifestLinks } from "../../content/manifests/manifest-records.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { journalState } from "../journal/tables.store.ts";
import { recordLoss } from "../lost-commits/decision.ts";
import { app, by, good, hourMs, leaked, project, type Scene, scenario } from "./testing/scene.ts";

async function set(s: Scene, visibility: Visibility, atMs = nowMs): Promise<void> {
  const flags = { public: visibility === "public", internal: visibility === "internal" };
  value(await changeProject(s.store, { ...by, ...flags, name: project, nowMs: atMs }));
}

async function visibilityOf(s: Scene): Promise<Visibility> {
  const found = await withSnapshot(s.store, (reader) => findProject(reader, project));
  return effectiveVisibility(found ?? assert.fail(), true);
}

/** Like the metadata of a backup, the store then knows no branch of the journal. */
async function restoreAfter(s: Scene, lost: () => Promise<unknown>): Promise<void> {
  await s.journal();
  const state = await withSnapshot(s.store, (it) => journalState.get(it, null));
  await s.store.transact(async (it) => journalState.delete(it, null));
  const goBack = await s.copy();
  await s.store.transact(async (it) => journalState.put(it, null, state ?? assert.fail()));
  await lost();
  await s.journal();
  await goBack();
}

for (const [stored, lost, expected] of [
  ["public", "private", "private"],
  ["public", "internal", "internal"],
  ["internal", "private", "private"],
  ["internal", "public", "internal"],
  ["private", "public", "private"],
] as const) {
  scenario(`a ${stored} project that was ${lost} at the loss is ${expected}`, async (s) => {
    await set(s, stored);
    await s.lose(() => set(s, lost, nowMs - hourMs));
    const passing = s.gate.pass(app)?.then(() => visibilityOf(s));
    assert.deepEqual(await Promise.all([passing, s.compare()]), [expected, undefined]);
  });
}

scenario("a project is closed in read-only mode, and despite another change", async (s) => {
  await set(s, "public");
  await s.lose(() => set(s, "private"));
  const change = { name: project, metadata: { auto_scan: "true" }, nowMs: nowMs + hourMs };
  value(await changeProject(s.store, { ...by, ...change }));
  await s.setReadOnly(true);
  await s.compare();
  assert.equal(await visibilityOf(s), "private");
});

scenario("a public project whose deletion was lost is private, and keeps its images", async (s) => {
  await set(s, "public");
  const deletion = { ...by, name: project, isRecursive: true, nowMs: nowMs + 1 };
  await s.lose(async () => value(await deleteProject(s.env, s.store, deletion)));
  await s.compare();
  assert.deepEqual([await visibilityOf(s), await s.has(good)], ["private", [true]]);
});

scenario("a project that was opened after the replay stays open in the next one", async (s) => {
  await set(s, "public");
  await s.lose(() => set(s, "private"));
  await s.compare();
  await set(s, "public");
  await s.store.transact((it) => recordLoss(it, { evidence: "another failover" }));
  s.restart();
  await s.compare();
  assert.equal(await visibilityOf(s), "public");
});

scenario("restored metadata gets the closings and purges, but no other deletion", async (s) => {
  await set(s, "public");
  await restoreAfter(s, async () => {
    await set(s, "private");
    await s.purge(leaked);
    await s.remove(good);
  });
  assert.equal(await s.hides(leaked), "undecided");
  await s.compare();
  assert.deepEqual([await visibilityOf(s), await s.has(leaked)], ["private", [false]]);
  const isLinked = await withSnapshot(s.store, (it) => manifestLinks.has(it, { ...by, ...good }));
  assert.deepEqual([isLinked, await s.isHeld()], [true, true]);
});

scenario("restored metadata keeps an image that was pushed again after its purge", async (s) => {
  await restoreAfter(s, () => s.purge(leaked));
  await s.push(leaked, "again");
  await s.compare();
  assert.deepEqual(await s.has(leaked), [true]);
});
