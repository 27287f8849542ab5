// The journal describes the metadata store, whatever happens to either.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { gunzipSync } from "node:zlib";
import { IoError } from "@sampan/env";
import { strictStorm } from "@sampan/kv/txn/strict";
import { overriding } from "../../base/blobs/overriding.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { createOutbox } from "../../base/events/outbox.ts";
import { purgeEventsBefore } from "../../base/events/purge.ts";
import { epochRecord } from "../../base/meta/epoch.ts";
import { under } from "../../base/meta/keys.ts";
import {
  blobBytes,
  digestOf,
  location,
  nowMs,
  pushImage,
  tag,
  testImage,
  value,
} from "../../base/meta/testing/meta-world.ts";
import { changeProject } from "../../base/settings/projects/projects.store.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { commitBlob } from "../../content/blobs/blob-links.ts";
import { changeBlobOwnership } from "../../content/damage/blob-ownership.store.ts";
import { manifestContents } from "../../content/manifests/content-records.ts";
import { tagRecords } from "../../content/manifests/manifest-records.ts";
import { deleteManifest, deleteTag } from "../../content/manifests/manifest-removal.ts";
import { lowerPushTime } from "../../content/manifests/push-times.ts";
import { createTag } from "../../content/tags/tag-creation.ts";
import { openBranch } from "./branch.ts";
import { openJournal } from "./reader.ts";
import { runsMax } from "./state.core.ts";
import { app, by, collect, requestJournalFill, scenario, stateOf } from "./testing/scene.ts";
import { compact } from "./upkeep.ts";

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
