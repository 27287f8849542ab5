// Harbor's garbage collection job: what it deletes, retains and reports. The collector runs
// concurrently, as in a real registry.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { BlobStore } from "../../base/blobs/blobs.ts";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { listTasks } from "../../base/jobs/executions.ts";
import { readLog } from "../../base/jobs/runs.ts";
import { type JobWorld, withJobs } from "../../base/jobs/testing/job-world.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  isStored,
  overlapped,
  pushManifest,
  repository,
  type TestManifest,
  tag,
  testImage,
  testIndex,
  value,
} from "../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { turnOn } from "../../projects/undo/testing/restore-world.ts";
import { commitBlob } from "../blobs/blob-links.ts";
import { putManifest } from "../manifests/manifest-push.ts";
import { deleteManifest, deleteTag } from "../manifests/manifest-removal.ts";
import { listManifests } from "../manifests/manifests.ts";
import { createCollector } from "./collect.job.ts";
import { createGarbageCollection } from "./garbage-collection.job.ts";
import { deleteUntagged } from "./untagged.ts";

const repo = repository("library/app");
const other = repository("library/other");
const blobBytes = 7;

interface World extends JobWorld {
  readonly blobs: BlobStore;
  push(image: TestManifest, tags?: readonly string[], to?: typeof repo): Promise<void>;
  collect(parameters: object): Promise<{ readonly attributes: object; readonly log: string }>;
  left(of?: typeof repo): Promise<readonly string[]>;
}

async function withCollection(
  graceMs: number,
  body: (world: World) => Promise<void>,
): Promise<void> {
  await withJobs({}, async (world) => {
    const { env, store } = world;
    const blobs = createMemoryBlobs(env);
    const collector = createCollector(env, { store, blobs }, { graceMs });
    const stop = new AbortController();
    const collecting = runLoops(env, [collector.loop], stop.signal);
    const kind = createGarbageCollection({ store, collector }, { graceMs });
    world.start("a", { kind });
    await body({
      ...world,
      blobs,
      async push(image, tags = [], to = repo) {
        for (const digest of new Set(image.blobs)) {
          const file = await blobs.create();
          await file.append(Buffer.from("7 bytes"));
          await file.commit();
          const { location } = file;
          const nowMs = env.clock.now();
          const of = { repository: to, digest, location, bytes: blobBytes, nowMs };
          const { surplus } = value(await commitBlob(store, { ...of, uploadId: null, isStored }));
          if (surplus !== null) await blobs.delete(surplus);
        }
        const { digest, manifest, bytes } = image;
        const content = { type: "inline", bytes } as const;
        const what = { repository: to, digest, manifest, bytes: bytes.length, content };
        const nowMs = env.clock.now();
        value(await putManifest(store, { ...what, tags: tags.map(tag), actor: "ann", nowMs }));
      },
      async collect(parameters) {
        const vendor = { type: kind.name, id: 0 };
        const tasks = [{ kind: kind.name, parameters: { ...parameters } }];
        const id = await world.ask({}, { vendor, tasks });
        while ((await world.find(id)).status === "Running") await world.pass(1);
        const execution = await world.find(id);
        assert.equal(execution.status, "Success", execution.message);
        const [task] = await world.read((reader) => listTasks(reader, execution));
        const log = await world.read((reader) => readLog(reader, task?.id ?? 0));
        return { attributes: execution.attributes, log };
      },
      async left(of = repo) {
        const page = { after: null, limit: 100 };
        const { manifests } = await world.read((reader) => listManifests(reader, of, page));
        return manifests.map(({ digest }) => digest).sort();
      },
    });
    stop.abort();
    await collecting;
    assert.deepEqual(await world.read(brokenInvariants), []);
  });
}

const digests = (...images: readonly TestManifest[]) => images.map(({ digest }) => digest).sort();

test("with a short grace time one job frees what was deleted, and says so", () =>
  withCollection(10_000, async (world) => {
    const gone = testImage("gone", { layers: ["base", "own"] });
    const kept = testImage("kept", { layers: ["base"] });
    await world.push(gone, ["v1"]);
    await world.push(kept, ["v2"]);
    await world.pass(60);
    const deletion = { repository: repo, actor: "ann", nowMs: world.env.clock.now() };
    value(await deleteManifest(world.store, { ...deletion, digest: gone.digest }));
    const { attributes, log } = await world.collect({ delete_untagged: false, workers: 1 });
    const freed = { freed_space: 2 * blobBytes, purged_blobs: 2, purged_manifests: 1 };
    assert.deepEqual(attributes, { ...freed, waiting_space: 0 });
    assert.match(log, /freed 14 bytes: 2 blobs and 1 manifests/);
    assert.equal((await world.blobs.list(null, 10)).length, 2);
    assert.deepEqual(await world.left(), digests(kept));
  }));

test("with a long one the job ends, and says what will go by itself", () =>
  withCollection(7_200_000, async (world) => {
    const gone = testImage("gone");
    await world.push(gone, ["v1"]);
    await world.pass(15_000);
    const deletion = { repository: repo, actor: "ann", nowMs: world.env.clock.now() };
    value(await deleteManifest(world.store, { ...deletion, digest: gone.digest }));
    const beganMs = world.env.clock.monotonic();
    const { attributes, log } = await world.collect({});
    assert.ok(world.env.clock.monotonic() - beganMs < 5_000);
    const nothing = { freed_space: 0, purged_blobs: 0, purged_manifests: 0 };
    assert.deepEqual(attributes, { ...nothing, waiting_space: 2 * blobBytes });
    assert.match(log, /\(14 bytes\) will be deleted automatically within 120 minutes/);
  }));

test("a run counts the untagged manifests that it moves to the recycle bin", () =>
  withCollection(10_000, async (world) => {
    await turnOn(world.store);
    await world.push(testImage("untagged"));
    await world.pass(60);
    const counts = { untagged_manifests: 1, trashed_manifests: 1, purged_manifests: 0 };
    for (const dry_run of [true, false])
      assert.partialDeepStrictEqual((await world.collect({ dry_run })).attributes, counts);
    assert.deepEqual(await world.left(), []);
  }));

test("untagged images go, with their signatures; children, referrers, the young and the tagged stay", () =>
  withCollection(10_000, async (world) => {
    const tagged = testImage("tagged");
    const signature = testImage("signature", { subject: tagged });
    const child = testImage("child");
    const index = testIndex([child]);
    const untagged = testImage("untagged");
    const signatureOfIt = testImage("signature of it", { subject: untagged });
    const childOfGone = testImage("child of gone");
    const goneIndex = testIndex([childOfGone, child]);
    const moved = testImage("moved");
    for (const image of [tagged, signature, child, untagged, signatureOfIt, childOfGone, moved]) {
      await world.push(
        image,
        image === tagged || image === moved ? [`t${image.digest.slice(-5)}`] : [],
      );
    }
    await world.push(index, ["all"]);
    await world.push(goneIndex);
    await world.push(untagged, ["there"], other);
    const movedTag = tag(`t${moved.digest.slice(-5)}`);
    const nowMs = world.env.clock.now();
    value(await deleteTag(world.store, { repository: repo, tag: movedTag, actor: "ann", nowMs }));
    await world.pass(60);
    const young = testImage("young");
    await world.push(young);

    const all = await world.left();
    const gone = [untagged, signatureOfIt, childOfGone, goneIndex, moved];
    const wanted = { delete_untagged: true, workers: 1 };
    const dry = await world.collect({ ...wanted, dry_run: true });
    assert.deepEqual(await world.left(), all);
    // `untagged` is in the other repository too: its blobs would stay.
    const blobs = [signatureOfIt, childOfGone, moved].flatMap((image) => image.blobs).length;
    const expected = {
      purged_blobs: blobs,
      freed_space: blobs * blobBytes,
      untagged_manifests: gone.length,
      trashed_manifests: 0,
    };
    assert.deepEqual(dry.attributes, { ...expected, purged_manifests: gone.length });

    const { attributes, log } = await world.collect({ ...wanted, dry_run: false });
    assert.deepEqual(await world.left(), digests(tagged, signature, child, index, young));
    assert.deepEqual(await world.left(other), digests(untagged));
    const purged = { ...expected, purged_manifests: gone.length - 1, waiting_space: 0 };
    assert.deepEqual(attributes, purged);
    for (const { digest } of gone)
      assert.ok(log.includes(`deleted untagged library/app@${digest}`));
  }));

test("while the registry is read-only no image is deleted", () =>
  withCollection(10_000, async (world) => {
    const image = testImage("image");
    await world.push(image);
    await world.pass(60);
    const change = { actor: "ann", nowMs: world.env.clock.now() };
    value(await changeConfiguration(world.store, { ...change, change: { read_only: true } }));
    const { log } = await world.collect({ delete_untagged: true });
    assert.match(log, /WARNING\] .*read-only/);
    assert.deepEqual(await world.left(), digests(image));
  }));

test("an untagged image that gets its tag, or its index, while it is looked at stays", () =>
  withCollection(10_000, async (world) => {
    const image = testImage("image");
    const index = testIndex([image]);
    const between = {
      "its tag": () => pushManifest(world.store, repo, image, ["late"]),
      "its index": () => pushManifest(world.store, repo, index, ["late"]),
    };
    for (const [name, push] of Object.entries(between)) {
      await world.push(image);
      await world.pass(60);
      const store = overlapped(world.calm, async () => {
        value(await push());
      });
      const walk = { sinceMs: world.env.clock.now(), actor: "t", found: () => assert.fail(name) };
      const { signal } = new AbortController();
      await deleteUntagged({ env: world.env, store, signal }, walk);
      assert.ok((await world.left()).includes(image.digest), name);
      const nowMs = world.env.clock.now();
      for (const digest of await world.left()) {
        const what = { repository: repo, digest: digest as typeof image.digest, actor: "t", nowMs };
        value(await deleteManifest(world.store, what));
      }
    }
  }));
