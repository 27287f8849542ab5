// What deletions put into the recycle bin, what garbage collection then frees, and purges.

import assert from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { check } from "../../../access/api/testing/api-world.ts";
import { auditEntries } from "../../../access/api/testing/audit-entries.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { featurePrefix } from "../../../base/meta/keys.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import {
  app,
  by,
  collect,
  createTeam,
  team,
  usedBytes,
} from "../../../base/meta/testing/deletion-world.ts";
import { entriesOf } from "../../../base/meta/testing/invariants.ts";
import {
  digestOf,
  failure,
  location,
  type MetaWorld,
  nowMs,
  pushImage,
  pushManifest,
  repository,
  type TestManifest,
  tag,
  testImage,
  testIndex,
  undeterminedOnce,
  uploadBlobs,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import {
  type ArtifactDeletion,
  deleteArtifact,
  resumeDeletion,
} from "../../artifacts/deletion/artifact-removal.store.ts";
import { listPendingDeletions } from "../../artifacts/deletion/pending-deletions.store.ts";
import { setDescription } from "../../artifacts/repositories/repository-descriptions.store.ts";
import { findBlob, mountBlob } from "../../blobs/blob-links.ts";
import { blobRecords } from "../../blobs/blob-records.ts";
import { damageAndRepair } from "../../damage/testing/repairing.ts";
import { createCollector } from "../../gc/collect.job.ts";
import { deleteUntagged, estimateUntagged } from "../../gc/untagged.ts";
import { manifestContents } from "../../manifests/content-records.ts";
import { putManifest } from "../../manifests/manifest-push.ts";
import { deleteTag } from "../../manifests/manifest-removal.ts";
import { referenceRows } from "../../references.ts";
import { deleteRepository } from "../../repositories/repository-deletion.store.ts";
import { saveTrashSettings } from "../period/period.store.ts";
import { purgeEntries } from "./purge.store.ts";
import {
  deletedDescriptions,
  entriesByMember,
  entryMembers,
  entryTags,
  entryTagsOf,
  listedEntries,
  membersOf,
  unlistedEntries,
} from "./records.store.ts";
import { removeEntry, removeUnlistedEntries, unlistEntry } from "./removal.store.ts";
import { listOldestEntries } from "./search.store.ts";

const dayMs = 86_400_000;
const amd = testImage("amd", { layers: ["base", "amd"] });
const arm = testImage("arm", { layers: ["base", "arm"] });
const index = testIndex([amd, arm]);
const sbom = testImage("sbom", { subject: amd });
const signature = testImage("signature", { subject: index });
const [oldAttestation, attestation] = [testImage("old attestation"), testImage("attestation")];
const attached = ({ digest }: TestManifest) => `${digest.replace(":", "-")}.att`;
const numbered = (length: number) => Array.from({ length }, (_, at) => `n${at}`);
const { signal } = new AbortController();

async function pushSigned(store: Store): Promise<void> {
  for (const each of [amd, arm, sbom]) await pushImage(store, app, each);
  await pushImage(store, app, index, ["prod", "v1"]);
  await pushImage(store, app, signature, ["sig"]);
  for (const each of [oldAttestation, attestation])
    await pushImage(store, app, each, [attached(index)]);
}

const signed = { kind: "artifact", members: 7, tags: ["prod", attached(index), "sig", "v1"] };

const remove = async (
  store: Store,
  { digest }: TestManifest,
  more: Partial<ArtifactDeletion> = {},
) => value(await deleteArtifact(store, { repository: app, digest, ...by, ...more }));

const listed = ({ read }: MetaWorld) => read((at) => listOldestEntries(at, { limit: 1_000 }));

/** Collects garbage and checks the invariants, which include that everything held exists. */
async function contents(meta: MetaWorld) {
  await collect(meta);
  await usedBytes(meta);
  const found = [];
  for (const entry of await listed(meta)) {
    const each = { kind: entry.kind, members: 0, tags: [] as string[] };
    await meta.read(async (reader) => {
      for await (const { blobs } of membersOf(reader, entry)) {
        assert.ok(!(await reader.getMany(blobs.map(blobRecords.key))).includes(null));
        each.members += 1;
      }
      for await (const { tag } of entryTagsOf(reader, entry, null)) each.tags.push(tag);
    });
    found.push({ ...each, tags: each.tags.sort() });
  }
  return found;
}

/** Afterwards checks that emptying the repository and the bin leaves no record behind. */
const withBin = (body: (meta: MetaWorld) => Promise<void>) =>
  withMeta({}, async (meta) => {
    const { calm, read } = meta;
    await createTeam(meta);
    value(await saveTrashSettings(calm, { retentionMs: 7 * dayMs }));
    await body(meta);
    value(await deleteRepository(calm, { repository: app, ...by, isPermanent: true }));
    for (const entry of await listed(meta)) value(await removeEntry(calm, entry, by));
    await removeUnlistedEntries(calm, nowMs + dayMs);
    await collect(meta);
    const core = [blobRecords.prefix, manifestContents.prefix, referenceRows.prefix];
    for (const prefix of [...core, featurePrefix("trash", 1).slice(0, -1)]) {
      assert.equal((await read((reader) => entriesOf(reader, prefix))).length, 0, prefix);
    }
  });

/** The store fails after this many transactions. */
function crashing(store: Store, transactions: number): Store {
  let left = transactions;
  return {
    snapshot: (at) => store.snapshot(at),
    outlive: () => store.outlive(),
    close: () => store.close(),
    transact: (body) => (left-- > 0 ? store.transact(body) : Promise.reject(new Error("crash"))),
  };
}

test("a signed index is one entry, wherever a crash interrupts its deletion", async () => {
  for (let steps = 1, isDone = false; !isDone; steps += 3) {
    await withBin(async (meta) => {
      await pushSigned(meta.store);
      const cause = { type: "retention", executionId: 7 } as const;
      isDone = await remove(crashing(meta.store, steps), index, { cause }).then(
        () => true,
        (error) => error.message !== "crash" && assert.fail(error),
      );
      assert.deepEqual(await contents(meta), [signed]);
      for (const pending of await meta.read((at) => listPendingDeletions(at, 10))) {
        value(await resumeDeletion(meta.store, pending));
      }
      assert.deepEqual(await contents(meta), [signed]);
      assert.equal(await usedBytes(meta), 0);
    });
  }
});

test("the collector leaves a new deletion to its request, and finishes it at the next search", () =>
  withBin(async ({ env, read, store }) => {
    const { signal } = new AbortController();
    const blobs = createMemoryBlobs(env);
    const collector = createCollector(env, { store, blobs }, { graceMs: dayMs });
    const unfinished = async () => (await read((at) => listPendingDeletions(at, 10))).length;
    await pushSigned(store);
    await collector.round(signal);
    await assert.rejects(remove(crashing(store, 1), index), /crash/);
    const counts = [];
    for (const _ of ["first", "second"]) {
      await env.clock.sleep(5_000, signal);
      await collector.round(signal);
      counts.push(await unfinished());
    }
    assert.deepEqual(counts, [1, 0]);
  }));

test("a repository's deletion keeps one entry for each image, and the description", () =>
  withBin(async (meta) => {
    await pushSigned(meta.store);
    value(await setDescription(meta.store, { repository: app, text: "the app", ...by }));
    value(await deleteRepository(meta.store, { repository: app, ...by }));
    assert.deepEqual(await contents(meta), [signed]);
    const [entry = assert.fail()] = await listed(meta);
    assert.equal(entry.cause.type, "repository-deletion");
    assert.equal((await meta.read((at) => deletedDescriptions.get(at, entry)))?.text, "the app");
  }));

test("a repository whose images are attached to each other is deleted with all their tags", () =>
  withBin(async (meta) => {
    await pushImage(meta.store, app, amd, [attached(arm)]);
    await pushImage(meta.store, app, arm, [attached(amd)]);
    value(await deleteRepository(meta.store, { repository: app, ...by }));
    const tags = [attached(amd), attached(arm)].sort();
    assert.deepEqual(await contents(meta), [{ kind: "artifact", members: 2, tags }]);
  }));

test("the tags and the digest that replication deletes one by one become one entry", () =>
  withBin(async (meta) => {
    await pushSigned(meta.store);
    const cause = { type: "replication", executionId: 3 } as const;
    for (const [at, name] of ["prod", "v1"].entries()) {
      const deletion = { repository: app, tag: tag(name), ...by, nowMs: nowMs + at, cause };
      value(await deleteTag(meta.store, deletion));
    }
    assert.deepEqual(
      (await contents(meta)).map(({ kind }) => kind),
      ["tag", "tag"],
    );
    await assert.rejects(remove(crashing(meta.store, 1), index, { nowMs: nowMs + 2, cause }));
    await remove(meta.store, amd, { nowMs: nowMs + 3, cause });
    assert.deepEqual(await contents(meta), [signed]);
  }));

test("an entry stays whole when a child that it shared is deleted and expires", () =>
  withBin(async (meta) => {
    await pushSigned(meta.store);
    value(await pushManifest(meta.store, app, amd, ["amd"]));
    await remove(
      undeterminedOnce(meta.store, true, async () => {}),
      index,
    );
    await remove(meta.store, amd, { nowMs: nowMs + 1 });
    const [, child = assert.fail()] = await listed(meta);
    value(await removeEntry(meta.store, child, by));
    assert.deepEqual(await contents(meta), [signed]);
  }));

test("a deleted image's own blobs cannot be pulled or mounted, but a push in progress can use them", () =>
  withBin(async ({ store, read }) => {
    for (const image of [amd, arm]) await pushImage(store, app, image);
    await remove(store, amd);
    const isServed = async (name: string) =>
      (await read((at) => findBlob(at, app, digestOf(name)))) !== null;
    assert.deepEqual([await isServed("amd"), await isServed("base")], [false, true]);
    const mount = { from: app, repository: repository("team/b"), digest: digestOf("amd"), nowMs };
    assert.equal(failure(await mountBlob(store, mount)), "blob-unknown");
    value(await pushManifest(store, app, amd, ["again"]));
    assert.ok(await isServed("amd"));
  }));

test("the largest manifest fits, with many tags and referrers, and is listed only when whole", () =>
  withBin(async (meta) => {
    const { store, calm } = meta;
    const large = testImage("large", { layers: numbered(3_999) });
    const tags = numbered(300);
    await uploadBlobs(calm, app, large.blobs);
    const content = { type: "location", location: location("large") } as const;
    const push = { ...large, repository: app, bytes: large.bytes.length, content, ...by };
    for (let at = 0; at < tags.length; at += 50)
      value(await putManifest(calm, { ...push, tags: tags.slice(at, at + 50).map(tag) }));
    for (const name of numbered(70))
      await pushImage(calm, app, testImage(name, { subject: large }));
    await assert.rejects(remove(crashing(store, 1), large), /crash/);
    assert.deepEqual(await listed(meta), []);
    await remove(store, large, { nowMs: nowMs + 1 });
    assert.deepEqual(await contents(meta), [{ kind: "artifact", members: 71, tags: tags.sort() }]);
    const [entry = assert.fail()] = await listed(meta);
    await assert.rejects(removeEntry(crashing(store, 1), entry, by), /crash/);
    assert.deepEqual(await listed(meta), []);
  }));

test("garbage collection moves untagged images to the bin, and promises no space for them", () =>
  withBin(async (meta) => {
    await pushImage(meta.store, app, amd);
    const walk = { sinceMs: nowMs + 1, actor: "gc", found: () => {} };
    assert.equal((await estimateUntagged({ ...meta, signal }, walk)).bytes, 0);
    await deleteUntagged({ ...meta, signal }, walk);
    assert.deepEqual(
      (await listed(meta)).map(({ cause }) => cause.type),
      ["gc"],
    );
  }));

test("only a purge and a permanent deletion skip the grace period", () =>
  withBin(async (meta) => {
    const { env, store, read } = meta;
    for (const image of [amd, arm, attestation]) await pushImage(store, app, image);
    for (const image of [amd, attestation]) await remove(store, image);
    const [purged = assert.fail(), expired = assert.fail()] = await listed(meta);
    value(await removeEntry(store, expired, by));
    value(await purgeEntries(store, { projectId: purged.projectId }, { project: team, ...by }));
    await remove(store, arm, { isPermanent: true });
    const interrupted = repository("team/interrupted");
    await pushImage(store, interrupted, sbom);
    await uploadBlobs(store, interrupted, [digestOf("without a manifest")]);
    value(await deleteRepository(store, { repository: interrupted, ...by, isPermanent: true }));
    // These blobs have only records.
    const blobs = { ...createMemoryBlobs(env), deleteAll: async () => {} };
    const collector = createCollector(env, { store, blobs }, { graceMs: dayMs });
    for (let round = 0; round < 30; round += 1) {
      await collector.round(signal);
      await env.clock.sleep(1_000, signal);
    }
    const left = await read((reader) => entriesOf(reader, blobRecords.prefix));
    assert.equal(left.length, attestation.blobs.length);
    assert.deepEqual(await listed(meta), []);
  }));

const project = "/api/v2.0/projects/team";
const artifacts = `${project}/repositories/app/artifacts`;

check(
  "the list is newest first, filtered and paged, and empty while the bin is off",
  async ({ call, store }) => {
    const digests = async (query: string) =>
      (await call(`GET ${project}/trash?${query}`)).json.map((each: TestManifest) => each.digest);
    for (const retentionMs of [0, dayMs]) {
      assert.deepEqual(await digests(""), []);
      value(await saveTrashSettings(store, { retentionMs }));
      await pushSigned(store);
      await call(`DELETE ${artifacts}/sig`);
      await call(`DELETE ${artifacts}/v1`);
    }
    assert.deepEqual(await digests(""), [index.digest, signature.digest]);
    assert.deepEqual(await digests("page=2&page_size=1"), [signature.digest]);
    for (const query of [
      "repository=app&tag=v1",
      "search=team/app:PR",
      `digest=${amd.digest.slice(7, 19)}`,
    ]) {
      assert.deepEqual(await digests(query), [index.digest], query);
    }
    for (const query of ["page=2", "cause=gc", "digest=0000"])
      assert.deepEqual(await digests(query), []);
    for (const query of ["", "tag=%00", "repository=A", "digest=xyz", "repository=app&tags=v1"]) {
      assert.equal((await call(`DELETE ${project}/trash?${query}`)).status, 400, query);
    }
    const path = `${project}/trash/entries/${(await call(`GET ${project}/trash`)).json[0].id}`;
    const { tags, child_count, accessory_count, user, present } = (await call(`GET ${path}`)).json;
    assert.deepEqual(
      [tags, child_count, accessory_count, user, present],
      [["prod", "v1"], 2, 3, "admin", false],
    );
    assert.equal((await call(`GET ${path.replace("team", "library")}`)).status, 404);
    assert.equal((await call(`DELETE ${path}`)).json.entries, 1);
    await call(`DELETE ${project}/repositories/app`);
    assert.equal((await call(`DELETE ${project}`)).status, 200);
    await call("POST /api/v2.0/projects", { body: { project_name: "team" } });
    assert.deepEqual(await digests(""), []);
  },
);

check(
  "a permanent deletion needs an administrator, purges earlier entries and is audited",
  async (api) => {
    const { call, store } = api;
    value(await saveTrashSettings(store, { retentionMs: dayMs }));
    await pushImage(store, app, amd, ["leak", "other"]);
    await pushImage(store, app, arm, ["arm"]);
    await call(`DELETE ${artifacts}/other/tags/other`);
    const maintainer = await api.addUser("mary", "maintainer");
    for (const path of [`${artifacts}/leak`, `${project}/repositories/app`, project]) {
      assert.equal((await call(`DELETE ${path}?permanent=true`, maintainer)).status, 403);
    }
    assert.equal((await call(`DELETE ${project}?permanent=true`)).status, 412);
    const { entries, held } = (await call(`DELETE ${artifacts}/leak?permanent=true`)).json;
    const base = {
      digest: digestOf("base"),
      holder: "artifact",
      repository: app,
      manifest: arm.digest,
    };
    assert.deepEqual([entries, held], [1, [base]]);
    const elsewhere = repository("team/b");
    await pushImage(store, elsewhere, attestation);
    await call(`DELETE ${project}/repositories/b`);
    assert.equal(
      (await call(`DELETE ${project}/repositories/app?permanent=true`)).json.held_count,
      0,
    );
    assert.equal((await call(`DELETE ${project}?permanent=true`)).json.entries, 1);
    assert.deepEqual(await withSnapshot(store, (at) => listOldestEntries(at, { limit: 1 })), []);
    const leak = `${app}@${amd.digest}`;
    assert.deepEqual(
      (await auditEntries(api, "operation=purge")).map(({ resource }) => resource),
      [leak, leak, app, `${elsewhere}@${attestation.digest}`, team],
    );
  },
);

check(
  "a purge reaches accessories, deleted platforms and unfinished deletions",
  async ({ call, store }) => {
    value(await saveTrashSettings(store, { retentionMs: dayMs }));
    await pushSigned(store);
    await call(`DELETE ${artifacts}/prod/tags/prod`);
    const leaked = (await call(`DELETE ${artifacts}/${attestation.digest}?permanent=true`)).json;
    assert.equal(leaked.entries, 1);
    assert.ok(!leaked.held.some(({ holder }: { holder: string }) => holder === "trash"));
    value(await pushManifest(store, app, amd, ["amd"]));
    await assert.rejects(remove(crashing(store, 1), index), /crash/);
    await call(`DELETE ${artifacts}/amd`);
    assert.equal((await call(`GET ${project}/trash?tag=v1&purge=true`)).json.length, 2);
    assert.equal((await call(`GET ${project}/trash?remote=true`)).json.length, 0);
    const { entries, held } = (await call(`DELETE ${project}/trash?tag=v1&remote=false`)).json;
    assert.deepEqual([entries, held], [2, []]);
  },
);

check("damaged records stop neither a purge nor the collector", async ({ call, store }) => {
  value(await saveTrashSettings(store, { retentionMs: dayMs }));
  await pushImage(store, app, amd);
  await remove(store, amd);
  const [{ id, project_id: projectId }] = (await call(`GET ${project}/trash`)).json;
  const keys = [
    entryMembers.key({ projectId, id, position: 0 }),
    unlistedEntries.key({ projectId, id: "other" }),
  ];
  await store.transact(async (transaction) => {
    for (const key of keys) transaction.put(key, Buffer.from("damaged"));
  });
  assert.equal((await call(`DELETE ${project}/trash?all=true`)).json.entries, 1);
  assert.equal(await removeUnlistedEntries(store, nowMs), false);
});

test("a repaired entry is whole, and one that was being removed frees its content", () =>
  withBin(async (meta) => {
    const { calm: store } = meta;
    await pushSigned(store);
    await remove(store, index);
    const [entry = assert.fail()] = await listed(meta);
    await damageAndRepair(store, listedEntries.key(entry));
    await damageAndRepair(store, entryTags.key({ ...entry, tag: tag("v1") }));
    await damageAndRepair(store, entriesByMember.key(entry));
    assert.deepEqual(await contents(meta), [signed]);

    await store.transact(async (transaction) => unlistEntry(transaction, entry));
    await damageAndRepair(store, unlistedEntries.key(entry));
    assert.equal(await removeUnlistedEntries(store, nowMs), true);
  }));
