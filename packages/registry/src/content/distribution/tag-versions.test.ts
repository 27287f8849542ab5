// The tag version protocol (@sampan/oci, remote/tag-versions.ts), through the real client.

import assert from "node:assert/strict";
import { ok } from "@sampan/env";
import { type RepositoryName, type Tag, tagVersionAheadMsMax } from "@sampan/oci/model";
import { isSuperseded } from "@sampan/oci/remote";
import type { ProjectName } from "../../base/core/project-name.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { createImmutableRule } from "../immutability/immutable-tags.store.ts";
import { createTag } from "../tags/tag-creation.ts";
import {
  bucketTombstonesMax,
  listTombstones,
  putTombstones,
  readTagState,
  tombstoneKey,
} from "../tags/tag-versions.ts";
import { errorCodes } from "./testing/http-client.ts";
import {
  ociIndex,
  ociManifest,
  type PushedImage,
  type RegistryWorld,
  worldTest,
} from "./testing/registry-world.ts";

const project = "library" as ProjectName;
const repository = "library/app" as RepositoryName;
const tag = "latest" as Tag;
const reference = { type: "tag", tag } as const;
const path = `/v2/${repository}/manifests/${tag}`;

/** Pushes two images under other tags. `low` has the lower digest. */
async function setUp(world: RegistryWorld) {
  const a = await world.pushImage(repository, "a", "a");
  const b = await world.pushImage(repository, "b", "b");
  const client = world.parts.localRepository(repository, "replicator");
  const outcome = (
    result: Awaited<ReturnType<typeof client.deleteManifest | typeof client.putManifest>>,
  ) => {
    if (result.ok) return "ok";
    return isSuperseded(result.error) ? "superseded" : result.error.code;
  };
  return {
    low: a.digest < b.digest ? a : b,
    high: a.digest < b.digest ? b : a,
    client,
    outcome,
    put: async (image: PushedImage, tagVersion?: number) => {
      const content = { mediaType: ociManifest, bytes: image.manifest };
      return outcome(await client.putManifest(reference, content, undefined, { tagVersion }));
    },
    remove: async (tagVersion?: number) =>
      outcome(await client.deleteManifest(reference, undefined, { tagVersion })),
    state: () => withSnapshot(world.store, (reader) => readTagState(reader, { repository, tag })),
  };
}

function tombstonesOf(world: RegistryWorld) {
  return withSnapshot(world.store, (reader) =>
    listTombstones(reader, project, { after: null, limit: 2_000 }),
  );
}

function storeTombstones(world: RegistryWorld, tags: readonly Tag[], firstMs: number) {
  return runTransaction(world.store, async (transaction) => {
    const all = tags.map((tag, index) => ({
      repository,
      tag,
      version: 1,
      deletedMs: firstMs + index,
    }));
    return ok(await putTombstones(transaction, all));
  });
}

worldTest("the newer state wins, and only a change emits an event", {}, async (world) => {
  const { low, high, put, remove, state } = await setUp(world);
  const events = async () => {
    const rows = await withSnapshot(world.store, (reader) =>
      reader.scan(outboxRows.range(), { limit: 100 }),
    );
    return rows.map(({ value }) => outboxRows.decode(value).type);
  };
  const steps = [
    // The image or a deletion, its version, the outcome, the event.
    [null, 10, "ok", "tag.version-raised"],
    [null, 10, "not-found", null],
    [low, 9, "superseded", null],
    [low, 10, "ok", "artifact.pushed"],
    [high, 10, "ok", "artifact.pushed"],
    [low, 10, "superseded", null],
    [high, 5, "ok", null],
    [high, 20, "ok", "tag.version-raised"],
    [low, 15, "superseded", null],
    [null, 20, "superseded", null],
    [null, 21, "ok", "tag.deleted"],
    [high, 20, "superseded", null],
    [null, 30, "ok", "tag.version-raised"],
  ] as const;
  for (const [index, [image, version, outcome, event]] of steps.entries()) {
    const before = { state: await state(), events: await events() };
    const step = `step ${index}`;
    assert.equal(await (image === null ? remove(version) : put(image, version)), outcome, step);
    const written = { version, digest: image?.digest ?? null };
    assert.deepEqual(await state(), event === null ? before.state : written, step);
    assert.deepEqual((await events()).slice(before.events.length), event ? [event] : [], step);
  }
  await world.check();
});

worldTest("each write by a user wins over a version ahead of the clock", {}, async (world) => {
  const { low, high, put, remove, state } = await setUp(world);
  const nowMs = world.env.clock.now();
  const ahead = nowMs + tagVersionAheadMsMax - 1;
  assert.equal(await put(high, ahead), "ok");
  assert.equal(await put(low), "ok");
  assert.deepEqual(await state(), { version: ahead + 1, digest: low.digest });
  assert.equal(await remove(), "ok");
  assert.deepEqual(await state(), { version: ahead + 2, digest: null });
  await createTag(world.store, { repository, tag, digest: low.digest, actor: "user", nowMs });
  assert.deepEqual(await state(), { version: ahead + 3, digest: low.digest });
  assert.deepEqual(await tombstonesOf(world), []);
  await world.expect(202, "DELETE", `/v2/${repository}/manifests/${low.digest}`);
  assert.deepEqual(await state(), { version: ahead + 4, digest: null });
  assert.equal(await put(high), "ok");
  assert.deepEqual(await state(), { version: ahead + 5, digest: high.digest });
  assert.ok((await tombstonesOf(world)).every((tombstone) => tombstone.tag !== tag));
});

worldTest("a 404 reports a tombstone, unless it is from a wrong clock", {}, async (world) => {
  const { client } = await setUp(world);
  const nowMs = world.env.clock.now();
  const future = nowMs + 2 * tagVersionAheadMsMax;
  for (const [version, deletedMs, reported] of [
    [10, nowMs, 10],
    [future, nowMs, undefined],
    [10, future, undefined],
  ] as const) {
    await runTransaction(world.store, async (transaction) =>
      ok(await putTombstones(transaction, [{ repository, tag, version, deletedMs }])),
    );
    const head = await client.headManifest(reference);
    assert.ok(!head.ok);
    assert.equal(head.error.tombstoneVersion, reported);
  }
});

worldTest("a deletion must list a user's write, also after an echo", {}, async (world) => {
  const { low, client, outcome, remove } = await setUp(world);
  const nowMs = world.env.clock.now();
  const ahead = nowMs + 600_000;
  const removeSeen = async (...seenPushesMs: number[]) => {
    const options = { tagVersion: ahead + 9, seenPushesMs };
    return outcome(await client.deleteManifest(reference, undefined, options));
  };
  assert.equal(await remove(ahead), "ok");
  await createTag(world.store, { repository, tag, digest: low.digest, actor: "user", nowMs });
  assert.equal(await removeSeen(1), "superseded");
  const content = { mediaType: ociManifest, bytes: low.manifest };
  const echo = { tagVersion: ahead + 5, pushedMs: nowMs };
  assert.ok((await client.putManifest(reference, content, undefined, echo)).ok);
  assert.equal(await removeSeen(1), "superseded");
  assert.equal(await removeSeen(nowMs, -1), "refused");
  assert.equal(await removeSeen(nowMs, 1, 2, 3, 4), "refused");
  assert.equal(await removeSeen(1, nowMs), "ok");
  const [tombstone] = await tombstonesOf(world);
  assert.deepEqual(tombstone?.seen, { pushesMs: [1, nowMs], isRelayed: true });
});

worldTest("HEAD and GET report the version only if they are asked", {}, async (world) => {
  const { low, client, put } = await setUp(world);
  await put(low, 77);
  for (const read of [await client.headManifest(reference), await client.getManifest(reference)]) {
    assert.equal(read.ok && read.value.tagVersion, 77);
  }
  assert.equal((await world.expect(200, "GET", path)).headers["sampan-tag-version"], undefined);
});

worldTest("a malformed version or one far in the future is refused", {}, async (world) => {
  const { low, high, put, state } = await setUp(world);
  await put(low, 1);
  const future = String(world.env.clock.now() + 2 * tagVersionAheadMsMax);
  for (const version of [future, "?", "-1", "1.5", "9".repeat(16)]) {
    const headers = { "content-type": ociManifest, "sampan-tag-version": version };
    const pushed = await world.expect(400, "PUT", path, { headers, body: high.manifest });
    assert.deepEqual(errorCodes(pushed), ["TAG_VERSION_INVALID"]);
    await world.expect(400, "DELETE", path, { headers });
  }
  assert.deepEqual(await state(), { version: 1, digest: low.digest });
});

worldTest("a newer version does not change an immutable tag", {}, async (world) => {
  const { low, high, put, remove, state } = await setUp(world);
  await put(low, 1);
  const all = { pattern: "**", excludes: false };
  const rule = { disabled: false, repositories: all, tags: all };
  await createImmutableRule(world.store, { project, rule, actor: "admin", nowMs: 0 });
  assert.deepEqual([await put(high, 2), await remove(2)], ["refused", "refused"]);
  assert.deepEqual(await state(), { version: 1, digest: low.digest });
});

worldTest("a replicated deletion by digest spares a tagged manifest", {}, async (world) => {
  const { client, outcome } = await setUp(world);
  const { digest } = await world.pushImage(repository, tag, "c");
  const remove = async () =>
    outcome(await client.deleteManifest({ type: "digest", digest }, undefined, { tagVersion: 1 }));
  assert.equal(await remove(), "superseded");
  await world.expect(202, "DELETE", path);
  assert.equal(await remove(), "ok");
});

worldTest("a replicated deletion by digest spares the child of an index", {}, async (world) => {
  const { client, outcome } = await setUp(world);
  const { digest, manifest } = await world.pushImage(repository, tag, "c");
  const manifests = [{ mediaType: ociManifest, digest, size: manifest.length }];
  const body = JSON.stringify({ schemaVersion: 2, mediaType: ociIndex, manifests });
  await world.expect(201, "PUT", path, { headers: { "content-type": ociIndex }, body });
  const child = { type: "digest", digest } as const;
  const deleted = await client.deleteManifest(child, undefined, { tagVersion: 1 });
  assert.equal(outcome(deleted), "superseded");
});

worldTest("a full bucket drops its oldest tombstones", {}, async (world) => {
  const bucketOf = (tag: Tag) =>
    Buffer.from(tombstoneKey({ repository, tag }).subarray(0, -tag.length - 1)).toString("hex");
  const bucket = bucketOf(tag);
  const tags: Tag[] = [];
  for (let n = 0; tags.length < bucketTombstonesMax + 2; n += 1) {
    if (bucketOf(`t${n}` as Tag) === bucket) tags.push(`t${n}` as Tag);
  }
  await storeTombstones(world, tags.slice(0, -2), 1);
  await storeTombstones(world, tags.slice(-2), 100);
  const left = (await tombstonesOf(world)).map((tombstone) => tombstone.tag);
  assert.deepEqual(left, tags.slice(2).sort());
});

worldTest("tombstones are deleted with their project", {}, async (world) => {
  const tags = Array.from({ length: 1_001 }, (_, n) => `t${n}` as Tag);
  await storeTombstones(world, tags, 1);
  assert.equal((await tombstonesOf(world)).length, tags.length);
  assert.ok((await deleteProject(world.env, world.store, { name: project, actor: "admin" })).ok);
  await world.expect(404, "DELETE", path, { headers: { "sampan-tag-version": "5" } });
  assert.deepEqual(await tombstonesOf(world), []);
});
