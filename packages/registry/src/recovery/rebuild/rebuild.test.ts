import assert from "node:assert/strict";
import { test } from "node:test";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { readReasonToWait } from "../../base/meta/hold.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  blobBytes,
  digestOf,
  type MetaWorld,
  nowMs,
  pushImage,
  repository,
  type TestManifest,
  tag,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { findLocalName } from "../../base/settings/projects/local-names.store.ts";
import { effectiveVisibility, findProject } from "../../base/settings/projects/projects.store.ts";
import { projectRecords } from "../../base/settings/projects/tables.store.ts";
import { findBlob } from "../../content/blobs/blob-links.ts";
import { locationOwners } from "../../content/blobs/locations.ts";
import { createImmutableRule } from "../../content/immutability/immutable-tags.store.ts";
import { createLabel, listLabels } from "../../content/labels/labels.store.ts";
import { labelIdsOf } from "../../content/labels/tables.store.ts";
import { findCopy } from "../../content/manifests/lazy-copies.ts";
import { manifestLinks, referrerRecords } from "../../content/manifests/manifest-records.ts";
import { deleteManifest, deleteTag } from "../../content/manifests/manifest-removal.ts";
import { readPullLoss } from "../../content/pulls/counters.store.ts";
import { quotaRecords } from "../../content/quotas/tables.store.ts";
import { readTagState } from "../../content/tags/tag-versions.ts";
import { uploadRecords } from "../../content/uploads/uploads.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { type JournalEntry, keyOf, type ManifestEntry } from "../journal/entries.core.ts";
import {
  branchName,
  encodeFile,
  encodeRow,
  indexName,
  partName,
  runName,
} from "../journal/format.ts";
import { previewRebuild, rebuild } from "./rebuild.ts";

const team = "team" as ProjectName;
const app = repository("team/app");
const project = { type: "project", project: team, kind: "ordinary", createdMs: 1_000 } as const;
const creation = { name: team, public: true, actor: "ann", nowMs: project.createdMs };
const options = { signal: new AbortController().signal, onProgress: () => undefined };
const [one, two] = [testImage("one"), testImage("two")];
const nothing = { projects: 0, repositories: 0, manifests: 0, tags: 0, labels: 0, assignments: 0 };

function createScene(meta: MetaWorld) {
  const blobs = createMemoryBlobs(meta.env);
  const stores = { store: meta.store, blobs };
  const entries = new Map<string, JournalEntry>();
  const add = (entry: JournalEntry) => void entries.set(keyOf(entry), entry);
  async function addBlob(digest: TestManifest["digest"], content = "x".repeat(blobBytes)) {
    const upload = await blobs.create();
    await upload.append(Buffer.from(content));
    await upload.commit();
    add({ type: "blob", digest, location: upload.location, bytes: blobBytes });
    return upload.location;
  }
  let branch: string | undefined;
  add(project);
  return {
    ...meta,
    blobs,
    add,
    addBlob,
    async addImage(image: TestManifest, tags: string[] = [], more: Partial<ManifestEntry> = {}) {
      for (const digest of image.blobs) await addBlob(digest);
      const of = {
        repository: more.repository ?? app,
        digest: image.digest,
        pushedMs: more.pushedMs ?? nowMs + 10,
      };
      const content = { latin1: Buffer.from(image.bytes).toString("latin1") };
      add({
        type: "manifest",
        ...of,
        mediaType: image.manifest.mediaType,
        bytes: image.bytes.length,
        content,
        ...more,
      });
      for (const name of tags) add({ type: "tag", ...of, tag: tag(name), tagVersion: of.pushedMs });
    },
    /** Writes the added entries as a branch, with a file for each. */
    async save(isTorn: (entry: JournalEntry) => boolean = () => false, hasLabels = false) {
      branch = branchName(branch, "00000000", "00000000");
      const name = runName(branch, 1, "00000000");
      const write = (file: string, line: string, end?: number) =>
        blobs.sideFiles.write("journal", file, encodeFile(file, [line]).subarray(0, end));
      const sorted = [...entries.values()].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
      for (const [part, entry] of sorted.entries()) {
        await write(
          partName(name, part),
          encodeRow({ run: 1, entry }),
          isTorn(entry) ? 20 : undefined,
        );
      }
      const runs = [{ name, parts: entries.size, rows: entries.size }];
      const fill = { run: 1, startedMs: 0, hasLabels };
      const index = hasLabels ? { runs, fill, coveredTs: "1" } : { runs, fill: null };
      await write(indexName(branch), JSON.stringify(index));
      entries.clear();
    },
    rebuild: (given = {}) => rebuild(meta.env, stores, { ...options, ...given }),
    preview: () => previewRebuild(meta.env, stores, options),
    get: (key: Uint8Array) => meta.read((reader) => reader.get(key)),
    tagged: async (name: string, from = app) =>
      (await meta.read((reader) => readTagState(reader, { repository: from, tag: tag(name) })))
        ?.digest ?? null,
  };
}

function scenario(name: string, body: (scene: ReturnType<typeof createScene>) => Promise<void>) {
  test(name, () =>
    withMeta({}, async (meta) => {
      await body(createScene(meta));
      assert.deepEqual(await meta.read(brokenInvariants), []);
    }),
  );
}

scenario("indexes, referrers and copies come back once, as the dry run predicts", async (s) => {
  const inner = testIndex([one, two]);
  const outer = testIndex([inner]);
  const signature = testImage("signature", { subject: one });
  const copy = testImage("copy");
  s.add({ ...project, hasLocalName: true });
  s.add({ type: "repository", repository: app, createdMs: nowMs });
  for (const image of [one, two, inner, signature]) await s.addImage(image);
  await s.addImage(outer, ["v1"]);
  await s.addImage(copy, [], { copyOf: { original: one.digest, isPushed: false } });
  await s.save();
  const preview = await s.preview();
  assert.deepEqual(preview.added, {
    ...nothing,
    projects: 1,
    repositories: 1,
    manifests: 6,
    tags: 1,
  });
  assert.deepEqual(await s.rebuild(), preview);
  assert.deepEqual((await s.rebuild()).added, nothing);
  assert.equal(await s.tagged("v1"), outer.digest);
  assert.ok(
    await s.get(
      referrerRecords.key({ repository: app, subject: one.digest, digest: signature.digest }),
    ),
  );
  const link = manifestLinks.decode(
    (await s.get(manifestLinks.key({ repository: app, digest: outer.digest }))) ?? assert.fail(),
  );
  assert.equal(link.pushedMs, nowMs + 10);
  assert.equal(
    link.totalBytes,
    [one, two, inner, outer].reduce((sum, { bytes }) => sum + bytes.length, 4 * blobBytes),
  );
  await s.read(async (reader) => {
    assert.equal(await findCopy(reader, { repository: app, digest: one.digest }), copy.digest);
    assert.equal((await findProject(reader, team))?.public, false);
    assert.equal(await findLocalName(reader, team), "ordinary");
    assert.match((await readPullLoss(reader))?.reason ?? "", /rebuilt/);
  });
});

scenario("an interrupted rebuild of more than one transaction resumes", async (s) => {
  const names = (length: number) => Array.from({ length }, (_, index) => `n${index}`);
  await s.addImage(testImage("large", { layers: names(1_100) }), ["large"]);
  await s.addImage(one, names(600));
  await s.save();
  const stop = new AbortController();
  const onProgress = (done: number) => done === 2 && stop.abort();
  await assert.rejects(s.rebuild({ signal: stop.signal, onProgress }), { name: "AbortError" });
  const { added, omissions } = await s.rebuild();
  assert.ok(added.tags > 0 && added.tags < 601);
  assert.deepEqual(omissions, {});
  for (const name of ["large", ...names(600)]) assert.ok(await s.tagged(name), name);
});

scenario("later tags and deletions stay, also if the journal lacks them", async (s) => {
  value(await createProject(s.calm, creation));
  const deleted = testImage("deleted");
  await pushImage(s.calm, app, one, ["moved", "later", "removed"]);
  await pushImage(s.calm, app, deleted, ["deleted"]);
  const by = { repository: app, actor: "ann", nowMs: nowMs + 20 };
  value(await deleteTag(s.calm, { ...by, tag: tag("removed") }));
  value(await deleteManifest(s.calm, { ...by, digest: deleted.digest }));
  await s.addImage(two, ["moved", "removed"]);
  await s.addImage(two, ["later"], { pushedMs: nowMs - 10 });
  await s.addImage(deleted, ["deleted"]);
  const gone = repository("team/gone");
  await s.addImage(two, ["v1"], { repository: gone });
  await s.save();
  s.add({ type: "deletion", of: { type: "repository", repository: gone }, deletedMs: by.nowMs });
  await s.save();
  assert.deepEqual((await s.rebuild()).added, { ...nothing, manifests: 1, tags: 1 });
  const digests = await Promise.all(
    ["moved", "later", "removed", "deleted"].map((name) => s.tagged(name)),
  );
  assert.deepEqual(digests, [two.digest, one.digest, null, null]);
});

scenario("an immutable tag stays, and the image comes back with its other tags", async (s) => {
  value(await createProject(s.calm, creation));
  await pushImage(s.calm, app, one, ["v1"]);
  const all = { pattern: "**", excludes: false };
  const rule = { disabled: false, repositories: all, tags: all };
  value(await createImmutableRule(s.calm, { project: team, actor: "ann", nowMs, rule }));
  await s.addImage(two, ["v1", "v2"]);
  await s.save();
  assert.deepEqual((await s.rebuild()).omissions.immutable?.names, ["team/app:v1"]);
  assert.deepEqual([await s.tagged("v1"), await s.tagged("v2")], [one.digest, two.digest]);
});

scenario("a full quota is charged, and refuses nothing", async (s) => {
  value(await createProject(s.calm, { ...creation, storageLimitBytes: 1 }));
  await s.addImage(one, ["v1"]);
  await s.save();
  await s.rebuild();
  const quota = await s.read((reader) => quotaRecords.get(reader, team));
  assert.deepEqual([quota?.hardBytes, quota?.usedBytes], [1, one.bytes.length + 2 * blobBytes]);
});

for (const isTorn of [false, true]) {
  scenario(
    `a new project of the same name gets no lost image (torn entry: ${isTorn})`,
    async (s) => {
      await s.addImage(one, ["v1"]);
      await s.save(({ type }) => isTorn && type === "project");
      const createdMs = nowMs + 20;
      value(await createProject(s.calm, { ...creation, nowMs: createdMs }));
      s.add({ ...project, createdMs });
      await s.addImage(two, ["v1"], { pushedMs: createdMs });
      await s.save();
      const name = `team-lost-${isTorn ? "0" : "rs"}`;
      assert.deepEqual((await s.rebuild()).omissions.renamed?.names, [`team is now ${name}`]);
      assert.equal(await s.get(manifestLinks.key({ repository: app, digest: one.digest })), null);
      assert.equal(await s.tagged("v1"), two.digest);
      assert.equal(await s.tagged("v1", repository(`${name}/app`)), one.digest);
      assert.deepEqual((await s.rebuild()).added, nothing);
    },
  );
}

scenario("a proxy cache does not become an ordinary project", async (s) => {
  s.add({ ...project, kind: "proxy-cache" });
  await s.addImage(one, ["v1"]);
  await s.save();
  const { added, omissions } = await s.rebuild();
  assert.deepEqual([added, omissions], [nothing, { routed: { count: 1, names: [team] } }]);
  assert.equal(await s.read((reader) => findLocalName(reader, team)), "routed");
});

scenario("torn files and missing blobs lose only their own images", async (s) => {
  const based = testImage("based", { layers: ["7 bytes"] });
  for (const [name, image] of Object.entries({ one, two, based })) await s.addImage(image, [name]);
  await s.addBlob(digestOf("7 bytes"), "7 bytes");
  await s.blobs.delete(await s.addBlob(digestOf("two layer")));
  const torn = [one.digest, digestOf("7 bytes")];
  await s.save(
    (entry) => entry.type === "project" || ("bytes" in entry && torn.includes(entry.digest)),
  );
  const { omissions } = await s.rebuild();
  assert.equal(await s.tagged("based"), based.digest);
  assert.equal(omissions["journal-torn"]?.count, 3);
  assert.deepEqual(omissions["manifest-missing"]?.names, ["team/app:one"]);
  assert.deepEqual(omissions["blob-missing"]?.names, [`team/app:two (${digestOf("two layer")})`]);
});

scenario("a blob that was uploaded again replaces its old location and its upload", async (s) => {
  value(await createProject(s.calm, creation));
  await s.addImage(one, ["v1"]);
  const digest = digestOf("one layer");
  const old = await s.addBlob(digest);
  await s.save();
  await s.rebuild();
  await s.blobs.delete(old);
  const moved = await s.addBlob(digest);
  await s.save();
  await s.calm.transact(async (transaction) => {
    locationOwners.put(transaction, moved, { type: "upload", id: "u" });
    transaction.put(uploadRecords.key("u"), Buffer.of(1));
  });
  await s.rebuild();
  assert.equal((await s.read((reader) => findBlob(reader, app, digest)))?.location, moved);
  assert.equal(await s.get(uploadRecords.key("u")), null);
});

scenario("a repository gets only the optional blobs that it had", async (s) => {
  const [own, foreign] = [digestOf("own"), digestOf("another project's")];
  const manifests = [own, foreign].map((digest) => ({
    mediaType: mediaTypes.ociLayerGzip,
    digest,
    size: blobBytes,
  }));
  const bytes = Buffer.from(
    JSON.stringify({ schemaVersion: 2, mediaType: mediaTypes.ociIndex, manifests }),
  );
  const cache = { ...testIndex([]), bytes, digest: computeDigest(bytes), blobs: [own, foreign] };
  await s.addImage(cache, ["cache"], { optionalBlobs: [own] });
  await s.save();
  assert.equal((await s.rebuild()).added.tags, 1);
  assert.ok(await s.read((reader) => findBlob(reader, app, own)));
  assert.equal(await s.read((reader) => findBlob(reader, app, foreign)), null);
});

for (const isImmutable of [false, true]) {
  scenario(`an inherited image is deleted again (immutable: ${isImmutable})`, async (s) => {
    value(await createProject(s.calm, creation));
    await pushImage(s.calm, app, one, ["secret"]);
    const all = { pattern: "**", excludes: false };
    const rule = { disabled: !isImmutable, repositories: all, tags: all };
    value(await createImmutableRule(s.calm, { project: team, actor: "ann", nowMs, rule }));
    const deletion = { type: "deletion", deletedMs: nowMs + 5 } as const;
    for (const { digest } of [one, two])
      s.add({ ...deletion, of: { type: "manifest", repository: app, digest } });
    await s.save();
    s.add(project);
    await s.addImage(one, ["secret"], { pushedMs: nowMs });
    await s.addImage(two, ["pushed-again"]);
    await s.save();
    const found = { count: 1, names: [`team/app@${one.digest}`] };
    assert.deepEqual((await s.preview()).omissions, { "deleted-again": found });
    assert.equal(await s.tagged("secret"), one.digest);
    const { omissions } = await s.rebuild();
    assert.deepEqual(omissions, { [isImmutable ? "not-deleted" : "deleted-again"]: found });
    assert.equal(await s.tagged("secret"), isImmutable ? one.digest : null);
    assert.equal(await s.tagged("pushed-again"), two.digest);
  });
}

scenario("a dry run does not count the tag of a deleted image", async (s) => {
  value(await createProject(s.calm, creation));
  await pushImage(s.calm, app, one, ["v1"]);
  const deletion = { type: "deletion", deletedMs: nowMs + 5 } as const;
  s.add({ ...deletion, of: { type: "manifest", repository: app, digest: one.digest } });
  s.add({ ...deletion, of: { type: "tag", repository: app, tag: tag("v1") } });
  await s.save();
  const omissions = { "deleted-again": { count: 1, names: [`team/app@${one.digest}`] } };
  assert.deepEqual((await s.preview()).omissions, omissions);
  assert.deepEqual((await s.rebuild()).omissions, omissions);
});

scenario("a lost deletion spares a project that has had a push since", async (s) => {
  value(await createProject(s.calm, creation));
  await pushImage(s.calm, app, one, ["v1"]);
  s.add({ type: "deletion", of: { type: "project", project: team }, deletedMs: nowMs - 5 });
  await s.save();
  await s.rebuild();
  assert.equal(await s.tagged("v1"), one.digest);
});

const label = {
  type: "label",
  description: "",
  color: "",
  project: null,
  createdMs: nowMs,
} as const;

scenario("a project whose name a lost one had taken is deleted, and frees the name", async (s) => {
  value(await createProject(s.calm, creation));
  await pushImage(s.calm, app, one, ["v1"]);
  s.add({ ...project, createdMs: nowMs + 5 });
  await s.addImage(two, ["v1"]);
  await s.save();
  const preview = await s.preview();
  assert.deepEqual(preview.omissions["deleted-again"]?.names, [team]);
  assert.deepEqual((await s.rebuild()).omissions, preview.omissions);
  assert.equal(await s.tagged("v1"), two.digest);
  assert.equal(await s.get(manifestLinks.key({ repository: app, digest: one.digest })), null);
});

scenario("a lost deletion of a label is repeated, unless an image has got it since", async (s) => {
  const ids = [];
  for (const name of ["unused", "used"]) {
    const { id } = value(await createLabel(s.calm, { ...label, name, actor: "ann", nowMs }));
    s.add({ type: "deletion", of: { type: "label", id }, deletedMs: nowMs + 5 });
    ids.push(id);
  }
  const [, used = 0] = ids;
  await s.addImage(one, ["v1"], { labels: [used], labelledMs: { [used]: nowMs + 10 } });
  await s.save();
  const { omissions } = await s.rebuild();
  assert.deepEqual(
    [omissions["deleted-again"]?.names, omissions["not-deleted"]?.names],
    [["the label unused"], ["the label used"]],
  );
});

scenario("a purge that only the clock dates is counted by a dry run, but not final", async (s) => {
  value(await createProject(s.calm, creation));
  await pushImage(s.calm, app, one, ["v1"]);
  const of = { type: "manifest", repository: app, digest: one.digest } as const;
  s.add({ type: "deletion", of, deletedMs: nowMs + 5, isPermanent: true });
  await s.save();
  assert.equal((await s.preview()).purged, 1);
  const { purged, omissions } = await s.rebuild();
  assert.deepEqual([purged, omissions["not-purged"]?.names], [0, [`team/app@${one.digest}`]]);
  assert.equal(await s.tagged("v1"), null);
});

scenario("labels come back with their IDs, also if two have swapped their names", async (s) => {
  const create = async (name: string) =>
    value(await createLabel(s.calm, { ...label, name, actor: "ann", nowMs })).id;
  const [first, second] = [await create("a"), await create("b")];
  const names = new Map([
    [first, "b"],
    [second, "a"],
    [7, "production"],
  ]);
  for (const [id, name] of names) s.add({ ...label, id, name, updatedMs: nowMs + 1 });
  await s.addImage(one, ["v1"], { labels: [first, 7, 8] });
  await s.save();
  const { added } = await s.rebuild();
  assert.deepEqual([added.labels, added.assignments], [1, 2]);
  const labels = await s.read((reader) => listLabels(reader, null));
  assert.deepEqual(new Map(labels.map(({ id, name }) => [id, name])), names);
  const of = { repository: app, digest: one.digest };
  assert.deepEqual(await s.read((reader) => labelIdsOf(reader, of)), [first, 7]);
  assert.ok((await create("next")) > 7);
  assert.deepEqual((await s.rebuild()).added, nothing);
});

scenario("a lost label is merged into a new one of its name", async (s) => {
  const name = "production";
  const { id } = value(await createLabel(s.calm, { ...label, name, actor: "ann", nowMs }));
  s.add({ ...label, id: 7, name, updatedMs: nowMs });
  await s.addImage(one, ["v1"], { labels: [7] });
  await s.save();
  await s.rebuild();
  const of = { repository: app, digest: one.digest };
  assert.deepEqual(await s.read((reader) => labelIdsOf(reader, of)), [id]);
});

for (const hasLabels of [false, true]) {
  scenario(`rules wait only if labels are unknown (labels: ${hasLabels})`, async (s) => {
    await s.addImage(one, ["v1"]);
    await s.save(undefined, hasLabels);
    assert.equal((await s.rebuild()).hasLabels, hasLabels);
    assert.equal(await s.tagged("v1"), one.digest);
    const reason = await s.read((reader) => readReasonToWait(reader, "deletes-by-rule"));
    assert.equal(reason === null, hasLabels);
  });
}

scenario("the kept images of a lost proxy cache go to a private project", async (s) => {
  s.add({ ...project, kind: "proxy-cache", keepsDeleted: true, visibility: "public" });
  await s.addImage(one, ["v1"]);
  await s.save();
  assert.deepEqual((await s.rebuild()).omissions.renamed?.names, ["team is now team-lost-rs"]);
  assert.equal(await s.tagged("v1", repository("team-lost-rs/app")), one.digest);
  await s.read(async (reader) => {
    assert.equal(await findLocalName(reader, team), "routed");
    assert.equal((await findProject(reader, "team-lost-rs" as ProjectName))?.public, false);
  });
});

scenario("a proxy cache of older metadata gets its kept images back", async (s) => {
  const stored = value(await createProject(s.calm, creation));
  await s.calm.transact(async (transaction) => {
    projectRecords.put(transaction, team, { ...stored, registryId: 1, birthTs: "0" });
  });
  s.add({ ...project, kind: "proxy-cache", keepsDeleted: true });
  await s.addImage(one, ["v1"]);
  await s.save();
  await s.rebuild();
  assert.equal(await s.tagged("v1"), one.digest);
});

for (const [stored, lost, expected] of [
  ["public", "private", "private"],
  ["public", "internal", "internal"],
  ["internal", "private", "private"],
  ["private", "public", "private"],
  ["public", "public", "public"],
] as const) {
  scenario(
    `a project that is ${stored}, and was ${lost} at the loss, becomes ${expected}`,
    async (s) => {
      const flags = { public: stored === "public", internal: stored === "internal" };
      value(await createProject(s.calm, { ...creation, ...flags }));
      s.add({ ...project, visibility: lost });
      await s.addImage(one, ["v1"]);
      await s.save();
      // A registry has run on the older metadata.
      s.add({ ...project, visibility: stored });
      await s.save();
      const preview = await s.preview();
      assert.deepEqual(await s.rebuild(), preview);
      const names = stored === expected ? undefined : [`team is now ${expected}`];
      assert.deepEqual(preview.omissions.restricted?.names, names);
      const found = await s.read((reader) => findProject(reader, team));
      assert.equal(found && effectiveVisibility(found, true), expected);
      assert.equal(await s.tagged("v1"), one.digest);
    },
  );
}
