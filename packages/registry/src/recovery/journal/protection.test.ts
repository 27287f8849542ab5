// The journal records what protects or withdraws content: labels, purges and changes of rules.

import assert from "node:assert/strict";
import type { ProjectName } from "../../base/core/project-name.ts";
import { findCursor, putCursor } from "../../base/events/cursors.ts";
import { readHead } from "../../base/events/log.ts";
import { createOutbox } from "../../base/events/outbox.ts";
import { blobOwnership } from "../../base/meta/blob-ownership.ts";
import { currentTimestamp } from "../../base/meta/snapshot.ts";
import { nowMs, pushImage, testImage, value } from "../../base/meta/testing/meta-world.ts";
import { findProject } from "../../base/settings/projects/projects.store.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { changeBlobOwnership } from "../../content/damage/blob-ownership.store.ts";
import { journalNotes } from "../../content/journal/notes.store.ts";
import {
  addArtifactLabel,
  removeArtifactLabel,
} from "../../content/labels/artifact-labels.store.ts";
import {
  changeLabel,
  createLabel,
  deleteLabel,
  removeProjectLabels,
} from "../../content/labels/labels.store.ts";
import {
  artifactLabelsMax,
  labelRecords,
  manifestLabels,
} from "../../content/labels/tables.store.ts";
import { deleteCopy } from "../../content/lazy-pull/removal.ts";
import { tieCopy } from "../../content/manifests/lazy-copies.ts";
import { deleteManifest } from "../../content/manifests/manifest-removal.ts";
import { repositoryRecords } from "../../content/repositories/repositories.ts";
import { auditPurge } from "../../content/trash/entries/purge.store.ts";
import { openBranch } from "./branch.ts";
import { deletionOf } from "./entries.core.ts";
import { decodeRow, encodeFile, indexName, type Line } from "./format.ts";
import { openJournal } from "./reader.ts";
import { findState, journalCursor } from "./state.store.ts";
import { journalState } from "./tables.store.ts";
import {
  app,
  by,
  collect,
  type createScene,
  requestJournalFill,
  scenario,
} from "./testing/scene.ts";
import { compact, retire } from "./upkeep.ts";

type Scene = ReturnType<typeof createScene>;

const on = (name: string, laterMs = 0) => ({
  ...by,
  digest: testImage(name).digest,
  nowMs: nowMs + laterMs,
});

async function write(scene: Scene): Promise<void> {
  await scene.pass(1);
  await scene.catchUp();
}

async function labelsOf(scene: Scene, name: string) {
  const entry = await scene.manifest(name);
  return entry?.type === "manifest" ? entry.labels : assert.fail(`${name} is absent`);
}

async function isPurged(scene: Scene, name: string): Promise<boolean> {
  return deletionOf((await scene.manifest(name)) ?? assert.fail())?.isPermanent === true;
}

scenario("labels and their manifests are written without a fill", async (scene) => {
  await scene.push("a");
  await write(scene);
  const before = (await scene.read(findState))?.fill;
  const [kept, dropped] = [await scene.label("kept"), await scene.label("on and off")];
  for (const labelId of [kept, dropped])
    value(await addArtifactLabel(scene.calm, { ...on("a"), labelId }));
  await write(scene);
  assert.deepEqual(await labelsOf(scene, "a"), [kept, dropped]);
  value(await removeArtifactLabel(scene.calm, { ...on("a"), labelId: dropped }));
  value(await deleteLabel(scene.calm, { ...by, id: dropped }));
  const fields = { name: "renamed", description: "", color: "" };
  value(await changeLabel(scene.calm, { ...by, ...fields, id: kept }));
  await write(scene);
  await scene.assertCurrent();
  assert.deepEqual(await labelsOf(scene, "a"), [kept]);
  assert.deepEqual((await scene.read(findState))?.fill, before);
});

scenario("the labels of a project are deleted with it", async (scene) => {
  await scene.push("a");
  const project =
    (await scene.read((to) => findProject(to, "library" as ProjectName))) ?? assert.fail();
  const fields = { name: "own", description: "", color: "" };
  value(await createLabel(scene.calm, { ...by, ...fields, project }));
  await write(scene);
  await scene.calm.transact((to) => removeProjectLabels(to, project.id));
  await write(scene);
  await scene.assertCurrent();
});

scenario("lost changes of labels combine with later ones", async (scene) => {
  await scene.push("a");
  const ids: number[] = [];
  for (const name of ["a", "b", "c", "d"]) ids.push(await scene.label(name));
  const [lostOff = 0, laterOff = 0, lostOn = 0, laterOn = 0] = ids;
  for (const labelId of [lostOff, laterOff])
    value(await addArtifactLabel(scene.calm, { ...on("a"), labelId }));
  await write(scene);
  const goBack = await scene.save();
  value(await removeArtifactLabel(scene.calm, { ...on("a", 1), labelId: lostOff }));
  value(await addArtifactLabel(scene.calm, { ...on("a", 1), labelId: lostOn }));
  await write(scene);
  await goBack();
  await scene.setEpoch("second", { isLost: true });
  await write(scene);
  value(await removeArtifactLabel(scene.calm, { ...on("a", 2), labelId: laterOff }));
  value(await addArtifactLabel(scene.calm, { ...on("a", 2), labelId: laterOn }));
  await write(scene);
  assert.deepEqual(await labelsOf(scene, "a"), [lostOn, laterOn]);
});

scenario("only a user's purge is permanent, until the image is pushed again", async (scene) => {
  await scene.catchUp();
  const names = ["binned", "purged", "purged later", "evicted", "pushed again"];
  for (const name of names) await scene.push(name, "latest");
  value(await deleteManifest(scene.calm, on("binned")));
  value(await deleteManifest(scene.calm, on("purged later")));
  for (const name of ["purged", "pushed again"])
    value(
      await deleteManifest(scene.calm, { ...on(name), actor: "proxy-cache", isPermanent: true }),
    );
  value(
    await deleteManifest(scene.calm, {
      ...on("evicted"),
      cause: { type: "proxy-cache" },
      isPermanent: true,
    }),
  );
  await write(scene);
  const name = `${app}@${testImage("purged later").digest}`;
  // A user may have the name of the cache's actor.
  const user = { ...by, actor: "proxy-cache" };
  await scene.calm.transact(async (to) => auditPurge(to, user, { resource: "artifact", name }));
  await scene.push("pushed again", "latest");
  value(await deleteManifest(scene.calm, on("pushed again", 1)));
  await write(scene);
  const purged = await Promise.all(names.map((each) => isPurged(scene, each)));
  assert.deepEqual(purged, [false, true, true, false, false]);
});

scenario("a purge outlives other deletions, and the branch that had it", async (scene) => {
  for (const name of ["binned", "purged"]) await scene.push(name);
  const longAgoMs = scene.env.clock.now() - nowMs - 100 * 24 * 3_600_000;
  await write(scene);
  value(await deleteManifest(scene.calm, on("binned", longAgoMs)));
  value(await deleteManifest(scene.calm, { ...on("purged", longAgoMs), isPermanent: true }));
  await scene.calm.transact(requestJournalFill);
  await write(scene);
  assert.equal(await scene.manifest("binned"), undefined);
  await scene.setEpoch("second", { isLost: false });
  for (let round = 0; round < 2; round += 1) await write(scene);
  assert.equal((await openJournal(scene.blobs.sideFiles)).branches.length, 1);
  assert.equal(await isPurged(scene, "purged"), true);
});

scenario("the removal of an eStargz copy is no purge, and needs no fill", async (scene) => {
  await scene.push("a");
  await pushImage(scene.calm, app, testImage("copy"), []);
  const origin = { original: on("a").digest, isPushed: false };
  await scene.calm.transact(async (to) => tieCopy(to, on("copy"), origin));
  await write(scene);
  const before = (await scene.read(findState))?.fill;
  value(await deleteCopy(scene.calm, on("copy")));
  await write(scene);
  assert.equal((await scene.manifest("copy"))?.type, "deletion");
  assert.equal(await isPurged(scene, "copy"), false);
  assert.deepEqual((await scene.read(findState))?.fill, before);
});

scenario("purges that wait to be carried over are not noted twice", async (scene) => {
  await scene.push("a");
  await write(scene);
  value(await deleteManifest(scene.calm, { ...on("a", 1), isPermanent: true }));
  await write(scene);
  await scene.setEpoch("second", { isLost: false });
  await collect(compact(await openBranch(scene)));
  for (let round = 0; round < 2; round += 1) await collect(retire(await openBranch(scene)));
  const notes = await scene.read((reader) => reader.scan(journalNotes.range(), { limit: 10 }));
  assert.equal(notes.length, 1);
});

scenario("a new branch has an index after its first run", async (scene) => {
  const written: string[] = [];
  const files = { ...scene.blobs.sideFiles };
  files.write = (folder, name, bytes) => {
    written.push(name.endsWith(".index.gz") ? "index" : "part");
    return scene.blobs.sideFiles.write(folder, name, bytes);
  };
  scene.start("one", files);
  await scene.pass(10);
  await scene.push("before");
  await scene.pass(20);
  written.length = 0;
  await scene.setEpoch("second", { isLost: true });
  await scene.push("a");
  await scene.pass(30);
  // The fill, which follows and also writes the index, can take long.
  assert.deepEqual(written.slice(0, 2), ["part", "index"]);
});

scenario("the branch with a lost purge stays while the store has the image", async (scene) => {
  await scene.push("a");
  await write(scene);
  const goBack = await scene.save();
  value(await deleteManifest(scene.calm, { ...on("a", 1), isPermanent: true }));
  await write(scene);
  await goBack();
  await scene.setEpoch("second", { isLost: false });
  for (let round = 0; round < 2; round += 1) await write(scene);
  assert.equal((await scene.manifest("a"))?.type, "manifest");
  assert.equal(await isPurged(scene, "a"), true);
});

scenario(
  "a changed rule leaves only its kind, in a row that a fill does not renew",
  async (scene) => {
    await write(scene);
    const cut = (await scene.read(findState))?.lastRun;
    value(await changeConfiguration(scene.calm, { ...by, change: { anonymous_access: false } }));
    await write(scene);
    async function rulesAfter(run: number | undefined) {
      const [branch = assert.fail()] = (await openJournal(scene.blobs.sideFiles)).branches;
      return (await collect(branch.rows(run)))
        .filter((row) => row.run > (run ?? 0))
        .map(({ entry }) => entry)
        .filter(({ type }) => type === "rule");
    }
    const { seq } = await scene.read(readHead);
    const expected = [{ type: "rule", rule: "configuration", changedMs: nowMs, seq }];
    const later = (await scene.read(findState))?.lastRun;
    await scene.calm.transact(requestJournalFill);
    await write(scene);
    assert.deepEqual([await rulesAfter(cut), await rulesAfter(later)], [expected, []]);
  },
);

scenario("a branch covers a commit only once it has written it", async (scene) => {
  const covers = async (ts: bigint) =>
    BigInt((await (await openJournal(scene.blobs.sideFiles)).branches[0]?.readCoveredTs()) ?? 0) >=
    ts;
  scene.start("one");
  await scene.pass(10);
  await scene.push("a");
  const first = await currentTimestamp(scene.calm);
  assert.equal(await covers(first), false);
  await scene.pass(30);
  assert.equal(await covers(first), true);
  await scene.push("b");
  await scene.pass(1);
  await scene.stopSequencer();
  await scene.push("in the outbox", "c");
  const second = await currentTimestamp(scene.calm);
  await scene.pass(30);
  assert.equal(await covers(second), false);
});

scenario("constant pushes rarely replace the index", async (scene) => {
  let writes = 0;
  const files = { ...scene.blobs.sideFiles };
  files.write = (folder, name, bytes) => {
    if (name.endsWith(".index.gz")) writes += 1;
    return scene.blobs.sideFiles.write(folder, name, bytes);
  };
  scene.start("one", files);
  await scene.pass(10);
  writes = 0;
  for (let n = 0; n < 90; n += 1) {
    await scene.push(`v${n}`);
    await scene.pass(20);
  }
  assert.ok(writes <= 12, `${writes} writes in half an hour`);
  await scene.pass(30);
  await scene.assertCurrent();
});

scenario("what release 0.5.0 has passed over is unknown until it is read again", async (scene) => {
  const { sideFiles } = scene.blobs;
  for (const name of ["a", "b"]) await scene.push(name);
  await write(scene);
  assert.equal((await openJournal(sideFiles)).hasLabels, true);
  const labelId = await scene.label("production");
  value(await addArtifactLabel(scene.calm, { ...on("a"), labelId }));
  value(await deleteManifest(scene.calm, { ...on("b"), isPermanent: true }));
  await scene.pass(1);
  // That release moves the cursor, keeps unknown properties of the state, and writes its own index.
  const state = (await scene.read(findState)) ?? assert.fail();
  const { timeline, runs, fill } = state;
  await scene.calm.transact(async (to) => {
    putCursor(to, journalCursor, (await readHead(to)).seq);
    journalState.put(to, null, { ...state, revision: state.revision + 1 });
  });
  const name = indexName(timeline);
  await sideFiles.write("journal", name, encodeFile(name, [JSON.stringify({ runs, fill })]));
  const [branch] = (await openJournal(sideFiles)).branches;
  assert.deepEqual([branch?.hasLabels, await branch?.readCoveredTs()], [false, null]);
  await write(scene);
  await scene.assertCurrent();
  assert.equal(await isPurged(scene, "b"), true);
  assert.equal((await openJournal(sideFiles)).hasLabels, true);
});

scenario("an entry that release 0.6.0 stored inside a deletion is read", async () => {
  const holds = { type: "rule", rule: "project", changedMs: 1 } as const;
  const of = { type: "blob", digest: "~rule project" };
  const entry = { type: "deletion", of, deletedMs: Number.MAX_SAFE_INTEGER, holds };
  assert.deepEqual(decodeRow({ run: 1, entry } as unknown as Line), { run: 1, entry: holds });
});

scenario("a damaged claim neither begins a branch nor drops the cursor", async (scene) => {
  const current = { id: "c", place: "p", owner: null, fingerprint: "own", inherited: null };
  const ownership = { claims: ["c"], current: { ...current, isConfirmed: true } };
  value(await changeBlobOwnership(scene.calm, null, () => ownership));
  await write(scene);
  const before = await scene.files();
  await scene.calm.transact(async (to) => to.put(blobOwnership.key(null), Buffer.of(1)));
  for (const isContested of [false, true]) {
    scene.blobs.isContested = async () => isContested;
    await assert.rejects(scene.catchUp(), { code: "corrupt" });
  }
  assert.deepEqual(await scene.files(), before);
  assert.notEqual(await scene.read((reader) => findCursor(reader, journalCursor)), null);
});

scenario("a label whose event has no ID is found by a fill", async (scene) => {
  await write(scene);
  const id = await scene.label("old");
  await write(scene);
  await scene.calm.transact(async (to) => {
    labelRecords.delete(to, id);
    const event = { resource: "label", operation: "delete", name: "old", project: null } as const;
    createOutbox(to, { actor: by.actor, occurredMs: nowMs }).add({ type: "managed", ...event });
  });
  await write(scene);
  await scene.assertCurrent();
});

scenario("manifests with more labels than one read returns keep them all", async (scene) => {
  const names = Array.from({ length: 11 }, (_, n) => `v${n}`);
  const ids = Array.from({ length: artifactLabelsMax }, (_, n) => n + 1);
  for (const name of names) await scene.push(name);
  const assignments = names.flatMap((name) => ids.map((labelId) => ({ ...on(name), labelId })));
  await scene.calm.transact(async (to) => {
    for (const each of assignments) manifestLabels.put(to, each, true);
  });
  await write(scene);
  for (const name of names) assert.deepEqual(await labelsOf(scene, name), ids);
  await scene.calm.transact(async (to) => {
    for (const each of assignments) manifestLabels.delete(to, each);
  });
});

scenario(
  "a deleted repository's record is dated by its deletion, not by the fill",
  async (scene) => {
    const repository = `${app}-deleted` as typeof app;
    const atTs = await currentTimestamp(scene.calm);
    const record = { state: { type: "condemned", atTs }, createdMs: 1 } as const;
    await scene.calm.transact(async (to) => repositoryRecords.put(to, repository, record));
    await scene.pass(60);
    await scene.catchUp();
    const deletions = (await scene.entries()).flatMap(
      (entry) => deletionOf(entry)?.deletedMs ?? [],
    );
    assert.deepEqual(deletions, [Number(atTs >> 18n)]);
    await scene.calm.transact(async (to) => repositoryRecords.delete(to, repository));
  },
);
