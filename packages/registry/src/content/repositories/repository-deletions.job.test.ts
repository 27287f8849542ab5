// Tests the deletion of a repository that outlasts its request.

import assert from "node:assert/strict";
import test from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import type { Store } from "@sampan/kv/txn";
import { strictStorm } from "@sampan/kv/txn/strict";
import { check } from "../../access/api/testing/api-world.ts";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import {
  app,
  by,
  collect,
  createTeam,
  team,
  usedBytes,
} from "../../base/meta/testing/deletion-world.ts";
import {
  digestOf,
  type MetaWorld,
  pushImage,
  pushManifest,
  repository,
  testImage,
  testIndex,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { createArtifactsFeature } from "../artifacts/feature.ts";
import { findBlob } from "../blobs/blob-links.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { createDeletionGate } from "../distribution/deletion-gate.ts";
import { afterDeletion } from "../distribution/miss-handler.ts";
import { worldTest } from "../distribution/testing/registry-world.ts";
import { createCollector } from "../gc/collect.job.ts";
import { listManifests } from "../manifests/manifests.ts";
import { setQuota } from "../quotas/quotas.store.ts";
import { condemnRepository } from "./repository-deletion.store.ts";
import { createDeletionLoop, startRepositoryDeletion } from "./repository-deletions.job.ts";
import { advanceDeletion, finishDeletion, isBeingDeleted } from "./repository-removal.ts";

const deletion = { repository: app, ...by };
const image = (n: number) => testImage(`image ${n}`, { layers: ["shared"] });

async function fill(meta: MetaWorld, count: number): Promise<void> {
  await createTeam(meta);
  for (let n = 0; n < count; n += 1) await pushImage(meta.calm, app, image(n), [`v${n}`]);
}

async function digestsLeft({ read }: MetaWorld): Promise<string[]> {
  const page = await read((reader) => listManifests(reader, app, { after: null, limit: 1_000 }));
  return page.manifests.map(({ digest }) => digest);
}

/** Runs the loops of two registries until the deletion has finished. */
async function runTwoLoops({ env, store, read }: MetaWorld): Promise<void> {
  const stop = new AbortController();
  const loops = [1, 2].map(() => runLoops(env, [createDeletionLoop(env, store)], stop.signal));
  while (await read((reader) => isBeingDeleted(reader, app))) await env.clock.sleep(100);
  stop.abort();
  await Promise.all(loops);
}

test("two registries resume an interrupted deletion, with one event for each artifact", () =>
  withMeta({ rates: strictStorm }, async (meta) => {
    await fill(meta, 70);
    await pushImage(meta.calm, app, testIndex([image(1), image(2), image(3)]));
    value(await condemnRepository(meta.calm, deletion));
    assert.equal(value(await advanceDeletion(meta.calm, app)), "more");
    await runTwoLoops(meta);
    assert.deepEqual(await digestsLeft(meta), []);
    assert.equal(await usedBytes(meta), 0);
    assert.equal(await meta.read((reader) => findBlob(reader, app, digestOf("shared"))), null);
    const rows = await meta.read((reader) => reader.scan(outboxRows.range(), { limit: 1_000 }));
    const events = rows.map((row) => outboxRows.decode(row.value));
    const deleted = events.filter(({ type }) => type.endsWith(".deleted"));
    assert.deepEqual(
      deleted.map(({ type, actor }) => `${type} ${actor}`),
      ["repository.deleted tester", ...Array(71).fill("artifact.deleted tester")],
    );
  }));

test("read-only mode pauses the deletion, a project's deletion and garbage collection", () =>
  withMeta({}, async (meta) => {
    const { calm, env, read } = meta;
    const setReadOnly = async (read_only: boolean) =>
      value(await changeConfiguration(calm, { change: { read_only }, ...by }));
    const collector = createCollector(
      env,
      { store: calm, blobs: createMemoryBlobs(env) },
      { graceMs: 0 },
    );
    const stop = new AbortController();
    await fill(meta, 40);
    value(await condemnRepository(calm, deletion));
    value(await advanceDeletion(calm, app));
    await setReadOnly(true);
    const loops = [
      runLoops(env, [createDeletionLoop(env, calm)], stop.signal),
      runLoops(env, [collector.loop], stop.signal),
    ];
    await env.clock.sleep(60_000);
    const refused = await deleteProject(env, calm, { name: team, ...by });
    assert.deepEqual(refused, { ok: false, error: { code: "read-only" } });
    assert.deepEqual([(await digestsLeft(meta)).length, collector.freed.manifests], [8, 0]);

    await setReadOnly(false);
    await env.clock.sleep(60_000);
    assert.equal(await read((reader) => isBeingDeleted(reader, app)), false);
    assert.equal(collector.freed.manifests, 40);
    stop.abort();
    await Promise.all(loops);
  }));

test("another registry knows of an unfinished deletion when its request is answered", () =>
  withMeta({}, async (meta) => {
    await fill(meta, 1);
    const gate = createDeletionGate(meta.env, meta.calm);
    assert.equal(await gate.isBeingDeleted(app), false);
    assert.equal(gate.isBeingDeleted(app), false, "the second request needs no read");
    // Only the first transaction commits, so the request cannot finish the deletion.
    let transactions = 0;
    const busy: Store = {
      snapshot: (at) => meta.calm.snapshot(at),
      outlive: () => meta.calm.outlive(),
      close: () => meta.calm.close(),
      async transact(fn) {
        transactions += 1;
        if (transactions === 1) return meta.calm.transact(fn);
        await meta.env.clock.sleep(1);
        return { type: "contended" };
      },
    };
    value(await startRepositoryDeletion(meta.env, busy, deletion));
    assert.equal(await gate.isBeingDeleted(app), true);
    assert.equal(await gate.isBeingDeleted(repository("team/other")), false);
  }));

test("a manifest that is pushed again during the deletion is all that remains", () =>
  withMeta({}, async (meta) => {
    await fill(meta, 2);
    const empty = testIndex([]);
    await pushImage(meta.calm, app, empty);
    value(await condemnRepository(meta.calm, deletion));
    value(await pushManifest(meta.calm, app, empty, ["new"]));
    await runTwoLoops(meta);
    assert.deepEqual(await digestsLeft(meta), [empty.digest]);
    assert.equal(await usedBytes(meta), empty.bytes.length);
  }));

test("a blob whose upload ends during the deletion is garbage collected", () =>
  withMeta({}, async (meta) => {
    await fill(meta, 1);
    value(await condemnRepository(meta.calm, { ...deletion, nowMs: by.nowMs - 1_000 }));
    await uploadBlobs(meta.calm, app, [digestOf("late")]);
    value(await finishDeletion(meta.calm, app));
    await collect(meta);
    assert.equal(await meta.read((reader) => reader.get(blobRecords.key(digestOf("late")))), null);
  }));

test("a push to another repository gets the quota of the deleted one", () =>
  withMeta({}, async (meta) => {
    await fill(meta, 2);
    const other = repository("team/other");
    await uploadBlobs(meta.calm, other, image(3).blobs);
    const hardBytes = (await usedBytes(meta)) ?? 0;
    value(await setQuota(meta.calm, { project: team, hardBytes, estimateBytes: 0, ...by }));
    value(await condemnRepository(meta.calm, deletion));
    value(await pushManifest(meta.calm, other, image(3)));
  }));

test("the project can be deleted before its repository is empty", () =>
  withMeta({}, async (meta) => {
    await fill(meta, 2);
    value(await condemnRepository(meta.calm, deletion));
    value(await deleteProject(meta.env, meta.store, { name: team, ...by }));
    assert.deepEqual(await digestsLeft(meta), []);
    assert.equal(await usedBytes(meta), undefined);
  }));

test("manifests that exceed one transaction together are deleted one by one", () =>
  withMeta({}, async (meta) => {
    await createTeam(meta);
    for (let n = 0; n < 8; n += 1) {
      for (let page = 0; page < 4; page += 1) {
        const tags = Array.from({ length: 60 }, (_, at) => `v${n}-${page}-${at}`);
        await pushImage(meta.calm, app, image(n), tags);
      }
    }
    value(await condemnRepository(meta.calm, deletion));
    value(await advanceDeletion(meta.calm, app));
    assert.equal((await digestsLeft(meta)).length, 7);
  }));

const library = repository("library/app");

worldTest(
  "/v2/ serves nothing of a deleted repository, and a push creates it again",
  {},
  async (w) => {
    const old = await w.pushImage(library, "old", "same");
    await w.pushImage(library, "other", "other");
    value(await condemnRepository(w.store, { ...deletion, repository: library }));
    await w.restart();
    for (const path of ["manifests/old", `manifests/${old.digest}`, "tags/list"]) {
      await w.expect(404, "GET", `/v2/${library}/${path}`);
    }
    await w.expect(404, "HEAD", `/v2/${library}/blobs/${digestOf("layer of same")}`);
    await w.pushImage(library, "new", "same");
    assert.equal(value(await advanceDeletion(w.store, library)), "done");
    const listed = await w.expect(200, "GET", `/v2/${library}/tags/list`);
    assert.deepEqual(JSON.parse(listed.body.toString()).tags, ["new"]);
    await w.expect(200, "GET", `/v2/${library}/blobs/${digestOf("layer of same")}`);
    await w.check();
  },
);

worldTest("a deleted repository has no referrers, and no blob to mount", {}, async (w) => {
  const { digest } = await w.pushImage(library, "old", "old");
  value(await condemnRepository(w.store, { ...deletion, repository: library }));
  await w.restart();
  const mount = `/v2/library/other/blobs/uploads/?mount=${digestOf("layer of old")}`;
  for (const path of [mount, `${mount}&from=${library}`]) await w.expect(202, "POST", path);
  const referrers = await w.expect(200, "GET", `/v2/${library}/referrers/${digest}`);
  assert.deepEqual(JSON.parse(referrers.body.toString()).manifests, []);
});

worldTest("a registry that restarts during a deletion finishes it", {}, async (w) => {
  const left = async () => {
    const page = { after: null, limit: 100 };
    return (await withSnapshot(w.store, (reader) => listManifests(reader, library, page))).manifests
      .length;
  };
  for (let n = 0; n < 40; n += 1) await pushImage(w.store, library, image(n), [`v${n}`]);
  value(await condemnRepository(w.store, { ...deletion, repository: library }));
  value(await advanceDeletion(w.store, library));
  await w.restart();
  assert.equal(await left(), 8);

  const lines: string[] = [];
  const stream = { write: (line: string) => void lines.push(line) };
  const env = createNodeEnv({ service: "test", log: { level: "info", format: "json", stream } });
  const deps = { store: w.store, blobs: w.blobs };
  const feature = createArtifactsFeature(env, {
    ...deps,
    checks: [],
    readAssessments: async () => [],
    denyRepositoryName: async () => null,
  });
  const stop = new AbortController();
  const loops = (feature.loops ?? []).map((loop) => runLoops(env, [loop], stop.signal));
  assert.notEqual(loops.length, 0);
  while (!lines.join().includes("removed the artifacts")) await env.clock.sleep(5);
  stop.abort();
  await Promise.all(loops);
  assert.match(lines.join(), /library\/app.*removing the artifacts/);
  assert.equal(await left(), 0);
  await w.check();
});

check("the API neither copies nor lists the artifacts of a deleted repository", async (api) => {
  await pushImage(api.store, library, image(1), ["v1"]);
  value(await condemnRepository(api.store, { ...deletion, repository: library }));
  const copy = `POST /api/v2.0/projects/library/repositories/copy/artifacts?from=${library}:v1`;
  assert.equal((await api.call(copy)).status, 404);
  assert.deepEqual((await api.call("GET /api/v2.0/projects/library/artifacts")).json, []);
});

check("a list in read-only mode omits a deleted repository, and deletes nothing", async (api) => {
  const other = repository("library/other");
  await pushImage(api.store, library, image(1), ["v1"]);
  await pushImage(api.store, other, image(2), ["v1"]);
  value(await condemnRepository(api.store, { ...deletion, repository: library }));
  value(await changeConfiguration(api.store, { change: { read_only: true }, ...by }));
  for (const query of ["", "sort=push_time", "sort=size", "q=tags%3Dv1"]) {
    const { json } = await api.call(`GET /api/v2.0/projects/library/artifacts?${query}`);
    const names = json.map((artifact: { repository_name: string }) => artifact.repository_name);
    assert.deepEqual(names, [other], query);
  }
  assert.equal(await withSnapshot(api.store, (reader) => isBeingDeleted(reader, library)), true);
});

worldTest("a request that must wait for a deletion gets 503 in read-only mode", {}, async (w) => {
  await w.pushImage(library, "old", "old");
  value(await condemnRepository(w.store, { ...deletion, repository: library }));
  const context = {
    deletions: createDeletionGate(w.env, w.store),
    auth: { configuration: () => ({ read_only: true }) },
  };
  const reply = await afterDeletion(context, library, () => assert.fail("it was served"));
  assert.equal(reply.status, 503);
  assert.equal(await withSnapshot(w.store, (reader) => isBeingDeleted(reader, library)), true);
});
