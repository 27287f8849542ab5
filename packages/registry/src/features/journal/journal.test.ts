// The journal describes the metadata store, whatever happens to either.

import assert from "node:assert/strict";
import test from "node:test";
import { isDeepStrictEqual } from "node:util";
import { gunzipSync } from "node:zlib";
import { IoError } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import { strictStorm } from "@sampan/kv/txn/strict";
import type { BlobStore } from "../../blobs/blobs.ts";
import { createMemoryBlobs } from "../../blobs/memory.ts";
import { overriding } from "../../blobs/overriding.ts";
import { commitBlob } from "../../content/blobs/blob-links.ts";
import { manifestContents } from "../../content/manifests/content-records.ts";
import { tieCopy } from "../../content/manifests/lazy-copies.ts";
import { tagRecords } from "../../content/manifests/manifest-records.ts";
import { deleteManifest, deleteTag } from "../../content/manifests/manifest-removal.ts";
import { lowerPushTime } from "../../content/manifests/push-times.ts";
import { repositoryRecords } from "../../content/repositories/repositories.ts";
import { createTag } from "../../content/tags/tag-creation.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { findCursor, putCursor } from "../../events/cursors.ts";
import { readHead } from "../../events/log.ts";
import { createOutbox } from "../../events/outbox.ts";
import { purgeEventsBefore } from "../../events/purge.ts";
import { createSequencer } from "../../events/sequencer.ts";
import { blobOwnership } from "../../meta/blob-ownership.ts";
import { epochRecord } from "../../meta/epoch.ts";
import { under } from "../../meta/keys.ts";
import type { Loop } from "../../meta/loop.ts";
import { runLoops } from "../../meta/loop-runner.ts";
import { currentTimestamp } from "../../meta/snapshot.ts";
import {
  blobBytes,
  digestOf,
  location,
  type MetaWorld,
  nowMs,
  pushImage,
  repository,
  tag,
  testImage,
  value,
  withMeta,
} from "../../meta/testing/meta-world.ts";
import { changeConfiguration } from "../configuration/configuration.store.ts";
import { addArtifactLabel, removeArtifactLabel } from "../labels/artifact-labels.store.ts";
import {
  changeLabel,
  createLabel,
  deleteLabel,
  removeProjectLabels,
} from "../labels/labels.store.ts";
import { artifactLabelsMax, labelRecords, manifestLabels } from "../labels/tables.store.ts";
import { deleteCopy } from "../lazy-pull/removal.ts";
import { deleteProject } from "../projects/project-removal.store.ts";
import { changeProject, createProject, findProject } from "../projects/projects.store.ts";
import { changeBlobOwnership } from "../storage/blob-ownership.store.ts";
import { auditPurge, purgeEntries } from "../trash/entries/purge.store.ts";
import { saveTrashSettings } from "../trash/period/period.store.ts";
import { openBranch } from "./branch.ts";
import { deletionOf, hasHistory, keyOf, type StoredEntry } from "./entries.core.ts";
import { encodeFile, indexName, type Line } from "./format.ts";
import { createJournalFeature } from "./index.ts";
import { listJournal, openJournal, readFile } from "./reader.ts";
import { scanEntries } from "./records.store.ts";
import { runsMax, withFillRequest } from "./state.core.ts";
import { findState, journalCursor } from "./state.store.ts";
import { journalNotes, journalState } from "./tables.store.ts";
import { compact, retire } from "./upkeep.ts";
import { createJournalWriter } from "./writer.job.ts";

const app = repository("library/app");
const by = { repository: app, actor: "tester", nowMs };

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** The records of the store have no history. */
function stateOf(entry: StoredEntry): object {
  if (!hasHistory(entry)) return entry;
  const { arrivedMs: _, removedMs: __, labelledMs: ___, ...state } = entry;
  return state;
}

function createScene(meta: MetaWorld) {
  const { env, store, calm } = meta;
  const blobs: BlobStore = createMemoryBlobs(env);
  const { sideFiles } = blobs;
  const stops: (() => Promise<void>)[] = [];
  function run(loop: Loop | undefined) {
    const abort = new AbortController();
    const running = runLoops(env, loop === undefined ? [] : [loop], abort.signal);
    const stop = async () => {
      abort.abort();
      await running;
    };
    stops.push(stop);
    return stop;
  }
  const entries = async () => collect((await openJournal(sideFiles)).entries());
  return {
    ...meta,
    blobs,
    stops,
    entries,
    stopSequencer: run(createSequencer(env, { store: calm }, { owner: "one" })),
    pass: (seconds: number) => env.clock.sleep(seconds * 1_000),
    files: () => listJournal(sideFiles),
    push: (name: string, as = name) => pushImage(calm, app, testImage(name), [as]),
    catchUp: () => createJournalWriter(env, { store, blobs }, { instance: "one" }).catchUp(),
    start(instance: string, files = sideFiles) {
      const deps = { store, blobs: overriding(blobs, { sideFiles: files }) };
      const feature = createJournalFeature(env, deps, { instance });
      return { ...feature, stop: run(feature.loops?.[0]) };
    },
    async tags() {
      const tags = (await entries()).filter((entry) => entry.type === "tag");
      return Object.fromEntries(tags.map((entry) => [entry.tag, entry.digest]));
    },
    async assertCurrent() {
      const journal = await openJournal(sideFiles);
      const live = (await collect(journal.entries())).filter(
        ({ type }) => type !== "deletion" && type !== "rule",
      );
      assert.deepEqual(live.map(stateOf), (await collect(scanEntries(meta.read, 0))).map(stateOf));
      assert.deepEqual([journal.faults(), journal.isFilled], [[], true]);
    },
    async label(name: string): Promise<number> {
      const fields = { name, description: "", color: "", project: null };
      return value(await createLabel(calm, { ...by, ...fields })).id;
    },
    async manifest(name: string) {
      const { digest } = testImage(name);
      return (await entries()).find((entry) => {
        const of = entry.type === "deletion" ? entry.of : entry;
        return of.type === "manifest" && of.digest === digest;
      });
    },
    async setEpoch(id: string, { isLost }: { readonly isLost: boolean }) {
      const loss = isLost ? { noticedMs: nowMs, evidence: "test" } : null;
      await calm.transact(async (to) => epochRecord.put(to, null, { id, loss }));
    },
    /** Returns a function that takes the store back to this moment. */
    async save() {
      const all = () => meta.read((reader) => reader.scan(under("S"), { limit: 1_000 }));
      const saved = await all();
      return () =>
        calm.transact(async (transaction) => {
          for (const { key } of await all()) transaction.delete(key);
          for (const entry of saved) transaction.put(entry.key, entry.value);
        });
    },
  };
}

function scenario(
  name: string,
  body: (scene: ReturnType<typeof createScene>) => Promise<void>,
  options: Parameters<typeof withMeta>[0] = {},
) {
  test(name, () =>
    withMeta(options, async (meta) => {
      const scene = createScene(meta);
      await body(scene).finally(() => Promise.all(scene.stops.map((stop) => stop())));
    }),
  );
}

scenario("existing content, changes and deletions are written within a minute", async (scene) => {
  for (const name of ["a", "b", "c"]) await scene.push(name);
  scene.start("one");
  await scene.pass(10);
  await scene.assertCurrent();
  const { digest, bytes } = testImage("d");
  await scene.push("d", "a");
  value(await createTag(scene.calm, { ...by, digest, tag: tag("new") }));
  value(await deleteTag(scene.calm, { ...by, tag: tag("b") }));
  value(await deleteManifest(scene.calm, { ...by, digest: testImage("c").digest }));
  await scene.pass(30);
  await scene.assertCurrent();
  assert.deepEqual(await scene.tags(), { a: digest, new: digest });
  const entries = await scene.entries();
  const manifest = entries.filter((e) => e.type === "manifest").find((e) => e.digest === digest);
  assert.deepEqual(manifest?.content, { latin1: Buffer.from(bytes).toString() });
  const deleted = entries.flatMap((entry) => (entry.type === "deletion" ? entry.of.type : []));
  assert.deepEqual(deleted, ["manifest", "tag", "tag"]);
});

scenario("a moved blob and a corrected push time are written without an event", async (scene) => {
  await scene.push("a");
  await scene.pass(1);
  await scene.catchUp();
  const blob = { digest: digestOf("a layer"), location: location("moved"), bytes: blobBytes };
  const commit = { ...by, ...blob, uploadId: null, isStored: async () => false };
  assert.equal(value(await commitBlob(scene.calm, commit)).location, "moved");
  await scene.catchUp();
  await scene.assertCurrent();
  const { digest } = testImage("a");
  await scene.calm.transact((to) => lowerPushTime(to, { ...by, digest, pushedMs: 5 }));
  await scene.catchUp();
  await scene.assertCurrent();
});

scenario("pushes share their requests, and an idle registry makes none", async (scene) => {
  let requests = 0;
  const counted = new Proxy(scene.blobs.sideFiles, {
    get(target, name) {
      requests += 1;
      return Reflect.get(target, name);
    },
  });
  scene.start("one", counted);
  await scene.pass(6);
  requests = 0;
  for (let n = 0; n < 70; n += 1) await scene.push(`v${n}`);
  await scene.pass(180);
  assert.equal(requests, 3);
  await scene.assertCurrent();
});

scenario("a clean stop writes events that are still in the outbox", async (scene) => {
  await scene.stopSequencer();
  for (const name of ["first", "second"]) {
    const registry = scene.start("one");
    await registry.stop();
    await scene.push(name);
    await registry.close?.();
    await scene.assertCurrent();
  }
});

scenario("another registry takes over from a crashed one within a minute", async (scene) => {
  const first = scene.start("one");
  await scene.pass(10);
  scene.start("two");
  await first.stop();
  await scene.push("a");
  await scene.pass(55);
  await scene.assertCurrent();
});

scenario(
  "three registries on a failing store keep the journal small",
  async (scene) => {
    for (const name of ["one", "two", "three"]) scene.start(name);
    for (let n = 0; n < 2 * runsMax; n += 1) {
      await scene.push(`v${n}`, `t${n % 3}`);
      await scene.pass(25);
    }
    await scene.pass(180);
    await scene.assertCurrent();
    assert.ok((await scene.files()).length <= runsMax + 4);
  },
  { rates: strictStorm },
);

for (const problem of ["torn", "missing"]) {
  scenario(`a ${problem} part loses only its rows, and is written again`, async (scene) => {
    const { sideFiles } = scene.blobs;
    const annotations = { padding: "é".repeat(70_000) };
    for (const name of ["a", "b", "c", "d", "e"]) {
      await pushImage(scene.calm, app, testImage(name, { annotations }), [name]);
    }
    await scene.pass(1);
    await scene.catchUp();
    const whole = await scene.entries();
    const file = (await scene.files())[1] ?? "";
    const bytes = (await sideFiles.read("journal", file)) ?? assert.fail();
    if (problem === "missing") await sideFiles.delete("journal", file);
    else await sideFiles.write("journal", file, bytes.subarray(0, -1));
    const journal = await openJournal(sideFiles);
    assert.equal((await collect(journal.entries())).length, whole.length - 2);
    assert.deepEqual(journal.faults(), [{ file, problem }]);
    await scene.catchUp();
    await scene.assertCurrent();
  });
}

scenario("changes whose events were purged are found by a fill", async (scene) => {
  await scene.push("a");
  await scene.push("moved", "b");
  await scene.catchUp();
  await scene.push("b");
  value(await deleteTag(scene.calm, { ...by, tag: tag("a") }));
  await scene.pass(1);
  const purge = { beforeMs: nowMs + 1, dryRun: false, isMeant: () => true };
  await purgeEventsBefore(scene.env, scene.calm, purge, new AbortController().signal);
  await scene.catchUp();
  assert.deepEqual(await scene.tags(), { b: testImage("b").digest });
  const rules = (await scene.entries()).flatMap((entry) =>
    entry.type === "rule" ? entry.rule : [],
  );
  assert.deepEqual(rules, ["unknown"]);
});

scenario("a tag that moves during a fill never names a manifest that is absent", async (scene) => {
  await scene.push("old", "latest");
  await scene.pass(1);
  await scene.catchUp();
  await scene.calm.transact(requestJournalFill);
  const store = overriding(scene.calm, {
    async snapshot() {
      const snapshot = await scene.calm.snapshot();
      return overriding(snapshot, {
        async scan(range, options) {
          if (isDeepStrictEqual(range, under(tagRecords.prefix))) await scene.push("new", "latest");
          return snapshot.scan(range, options);
        },
      });
    },
  });
  await collect(compact(await openBranch({ ...scene, store })));
  assert.deepEqual(await scene.tags(), { latest: testImage("old").digest });
  await scene.catchUp();
  assert.deepEqual(await scene.tags(), { latest: testImage("new").digest });
  await scene.assertCurrent();
});

scenario("an unreadable record does not replace its entry", async (scene) => {
  await scene.push("a");
  await scene.catchUp();
  const before = await scene.entries();
  await scene.calm.transact(async (transaction) => {
    transaction.put(manifestContents.key(testImage("a").digest), Buffer.of(1));
    await requestJournalFill(transaction);
  });
  await scene.catchUp();
  assert.deepEqual(await scene.entries(), before);
});

scenario("lost commits stay in the journal until an administrator decides", async (scene) => {
  await scene.push("old", "latest");
  await scene.pass(1);
  const goBack = await scene.save();
  await scene.catchUp();
  await scene.push("lost", "latest");
  await scene.catchUp();
  await goBack();
  const loss = { noticedMs: nowMs, evidence: "test" };
  await scene.calm.transact(async (to) => epochRecord.put(to, null, { id: "second", loss }));
  await scene.push("new");
  await scene.catchUp();
  const expected = { latest: testImage("lost").digest, new: testImage("new").digest };
  assert.deepEqual(await scene.tags(), expected);
  await scene.calm.transact(async (to) => epochRecord.put(to, null, { id: "second", loss: null }));
  await scene.catchUp();
  await scene.assertCurrent();
});

scenario("an event from before the lost commits does not move a tag back", async (scene) => {
  await scene.catchUp();
  await scene.push("old", "latest");
  const goBack = await scene.save();
  await scene.push("lost", "latest");
  await scene.catchUp();
  await goBack();
  scene.blobs.mayDelete = async () => false;
  await scene.catchUp();
  assert.deepEqual(await scene.tags(), { latest: testImage("lost").digest });
});

scenario("empty metadata leaves the journal of stored blobs alone", async (scene) => {
  const goBack = await scene.save();
  const upload = await scene.blobs.create();
  const blob = { digest: digestOf("a layer"), location: upload.location, bytes: blobBytes };
  const commit = { ...by, ...blob, uploadId: null, isStored: async () => true };
  value(await commitBlob(scene.calm, commit));
  await scene.push("a");
  await scene.catchUp();
  const before = await scene.entries();
  await goBack();
  await scene.catchUp();
  assert.deepEqual((await scene.entries()).map(stateOf), before.map(stateOf));
});

scenario("a copy of the installation writes nothing until it takes over", async (scene) => {
  await scene.catchUp();
  const before = await scene.files();
  const current = { id: "c", place: "p", owner: null, fingerprint: "copy", inherited: null };
  const ownership = { claims: ["c"], current: { ...current, isConfirmed: true } };
  assert.ok((await changeBlobOwnership(scene.calm, null, () => ownership)).ok);
  scene.blobs.isContested = async () => true;
  await scene.push("a");
  await assert.rejects(scene.catchUp(), /another installation/);
  assert.deepEqual(await scene.files(), before);
  scene.blobs.isContested = async () => false;
  await scene.catchUp();
  await scene.assertCurrent();
});

scenario("a full disk raises a finding, which clears when there is space", async (scene) => {
  await scene.catchUp();
  const files = { ...scene.blobs.sideFiles };
  files.write = () => Promise.reject(new IoError("disk-full", "no space left"));
  const check = scene.start("one", files).healthChecks?.[0] ?? assert.fail();
  const findings = () => check.run(undefined, new AbortController().signal);
  await scene.push("a");
  await scene.pass(10);
  assert.deepEqual(await findings(), []);
  await scene.pass(300);
  assert.match((await findings())[0]?.message ?? "", /behind.*no space left/);
  files.write = scene.blobs.sideFiles.write;
  await scene.pass(30);
  assert.deepEqual(await findings(), []);
  await scene.assertCurrent();
});

scenario("a deletion from before the lost commits does not hide a lost push", async (scene) => {
  const { digest } = testImage("a");
  await scene.push("a");
  await scene.pass(1);
  await scene.catchUp();
  value(await deleteManifest(scene.calm, { ...by, digest, nowMs: nowMs - 1 }));
  const goBack = await scene.save();
  await scene.push("a");
  await scene.catchUp();
  const before = await scene.entries();
  await goBack();
  scene.blobs.mayDelete = async () => false;
  await scene.catchUp();
  assert.deepEqual(await scene.entries(), before);
});

scenario("a purged manifest leaves the files", async (scene) => {
  const image = testImage("a", { annotations: { token: "leaked" } });
  async function isStored(): Promise<boolean> {
    await scene.pass(1);
    await scene.catchUp();
    const reads = (await scene.files()).map((file) => scene.blobs.sideFiles.read("journal", file));
    return (await Promise.all(reads)).some(
      (bytes) => bytes && gunzipSync(bytes).includes("leaked"),
    );
  }
  await pushImage(scene.calm, app, image, ["a"]);
  assert.equal(await isStored(), true);
  value(await deleteManifest(scene.calm, { ...by, digest: image.digest }));
  await scene.calm.transact(async (to) => {
    const outbox = createOutbox(to, { actor: by.actor, occurredMs: nowMs });
    outbox.add({
      type: "managed",
      operation: "purge",
      resource: "artifact",
      name: app,
      project: null,
    });
  });
  assert.equal(await isStored(), false);
});

scenario(
  "a new branch is set up at the start, and the first pushes share one run",
  async (scene) => {
    const { sideFiles } = scene.blobs;
    const requests: string[] = [];
    const counted = new Proxy(sideFiles, {
      get(files, name) {
        requests.push(String(name));
        return Reflect.get(files, name);
      },
    });
    scene.start("one", counted);
    await scene.pass(2);
    requests.length = 0;
    for (const name of ["a", "b", "c", "d"]) {
      await scene.push(name);
      await scene.pass(3);
    }
    await scene.pass(15);
    assert.deepEqual(requests, ["list", "write", "write"]);
    await scene.assertCurrent();
  },
);

scenario("a project's entry follows its visibility and anonymous_access", async (scene) => {
  const name = "library" as ProjectName;
  async function visibility() {
    await scene.pass(1);
    await scene.catchUp();
    const projects = (await scene.entries()).filter((entry) => entry.type === "project");
    return projects.find(({ project }) => project === name)?.visibility;
  }
  await scene.push("a");
  value(await changeProject(scene.calm, { ...by, name, public: true }));
  assert.equal(await visibility(), "public");
  value(await changeConfiguration(scene.calm, { ...by, change: { anonymous_access: false } }));
  assert.equal(await visibility(), "internal");
  value(await changeProject(scene.calm, { ...by, name, public: false }));
  assert.equal(await visibility(), "private");
});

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
    value(await deleteManifest(scene.calm, { ...on(name), isPermanent: true }));
  value(
    await deleteManifest(scene.calm, { ...on("evicted"), actor: "proxy-cache", isPermanent: true }),
  );
  await write(scene);
  const name = `${app}@${testImage("purged later").digest}`;
  await scene.calm.transact(async (to) => auditPurge(to, by, { resource: "artifact", name }));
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

for (const state of ["live", "deleted"]) {
  scenario(
    `the purge of a deleted project spares the bin of its ${state} successor`,
    async (scene) => {
      const name = "library" as ProjectName;
      const names = ["only old", "in both"];
      value(await saveTrashSettings(scene.calm, { retentionMs: 3_600_000 }));
      await scene.catchUp();
      for (const each of names) await scene.push(each, "latest");
      const { id } = (await scene.read((reader) => findProject(reader, name))) ?? assert.fail();
      value(await deleteProject(scene.env, scene.calm, { ...by, name, isRecursive: true }));
      value(await createProject(scene.calm, { ...by, name, public: false }));
      await scene.push("in both", "latest");
      if (state === "live") value(await deleteManifest(scene.calm, on("in both")));
      else value(await deleteProject(scene.env, scene.calm, { ...by, name, isRecursive: true }));
      await write(scene);
      const purge = { actor: by.actor, nowMs: scene.env.clock.now(), project: name };
      const how = { ...purge, isProjectDeleted: true, isNew: true };
      assert.equal(value(await purgeEntries(scene.calm, { projectId: id }, how)).entries, 2);
      await write(scene);
      assert.deepEqual(await Promise.all(names.map((each) => isPurged(scene, each))), [
        true,
        false,
      ]);
    },
  );
}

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
    BigInt((await openJournal(scene.blobs.sideFiles)).branches[0]?.coveredTs ?? 0) >= ts;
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
  assert.deepEqual([branch?.hasLabels, branch?.coveredTs], [false, null]);
  await write(scene);
  await scene.assertCurrent();
  assert.equal(await isPurged(scene, "b"), true);
  assert.equal((await openJournal(sideFiles)).hasLabels, true);
});

scenario("the files have only the types that release 0.5.0 knows, in its order", async (scene) => {
  await scene.catchUp();
  await scene.push("a");
  await scene.label("production");
  value(await changeConfiguration(scene.calm, { ...by, change: { anonymous_access: false } }));
  await write(scene);
  const source = { sideFiles: scene.blobs.sideFiles, onFault: () => assert.fail() };
  const held: string[] = [];
  for (const file of (await scene.files()).filter((name) => !name.endsWith(".index.gz"))) {
    const keys = (await readFile<Line>(source, file)).map(({ entry }) => {
      const of = "of" in entry ? entry.of : entry;
      if (entry.holds !== undefined) held.push(entry.holds.type);
      assert.ok(of.type !== "label" && of.type !== "rule");
      return keyOf(of);
    });
    assert.deepEqual(keys, keys.toSorted());
  }
  assert.deepEqual(new Set(held), new Set(["label", "rule"]));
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

async function requestJournalFill(transaction: Transaction): Promise<void> {
  const state = await findState(transaction);
  if (state !== null) journalState.put(transaction, null, withFillRequest(state));
}
