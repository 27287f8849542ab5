// The period, the size, expiry and eviction, in virtual time and beside a running collector.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Env, IoError } from "@sampan/env";
import { substituteFor } from "@sampan/oci/model";
import { problemsOf } from "../../../access/api/testing/findings.ts";
import type { BlobLocation } from "../../../base/blobs/blobs.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { overriding } from "../../../base/blobs/overriding.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { normalizeTrashSetting } from "../../../base/core/trash-period.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import {
  isStored,
  type MetaWorld,
  pushManifest,
  repository,
  testImage,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../../base/settings/system/configuration.store.ts";
import { createProject } from "../../../projects/lifecycle/project-creation.store.ts";
import { expireTrash } from "../../../projects/undo/expiry.ts";
import { createHold, deleteHold } from "../../../recovery/backup/holds.store.ts";
import { deleteArtifact } from "../../artifacts/deletion/artifact-removal.store.ts";
import { commitBlob } from "../../blobs/blob-links.ts";
import type { Reclaimable } from "../../damage/reclaimable.ts";
import type { TakeChunk } from "../../distribution/request.ts";
import { withRoomForRetry } from "../../distribution/uploads/room-for-retry.ts";
import { listIdleUploads } from "../../distribution/uploads/sweep.ts";
import { createCollector } from "../../gc/collect.job.ts";
import { addWork } from "../../gc/work-queue.ts";
import { condemnRepository } from "../../repositories/repository-deletion.store.ts";
import { advanceDeletion } from "../../repositories/repository-removal.ts";
import { outwaitStopped, runOn } from "../../running/testing/nodes.ts";
import { createUpload, deleteUpload } from "../../uploads/uploads.ts";
import { listedEntries } from "../entries/records.store.ts";
import { listOldestEntries } from "../entries/search.store.ts";
import {
  keptMsOf,
  readTrashPeriod,
  restartTrashPeriods,
  saveTrashSettings,
} from "../period/period.store.ts";
import { createDiskGuard } from "./disk-guard.ts";
import { listUrgentWork } from "./eviction.store.ts";
import { uploadRefused } from "./refusals.health.ts";
import { createUsageCache } from "./usage-cache.ts";

const graceMs = 7_200_000;
const blob = Buffer.from("7 bytes");
/** Room for 20 images of a config and a layer. */
const totalBytes = 40 * blob.length;

function createWorld({ env, store, read }: MetaWorld, signal: AbortSignal) {
  const memory = createMemoryBlobs(env);
  const sizeOf = async (location: BlobLocation) => (await memory.stat(location))?.bytes ?? 0;
  async function space() {
    const sizes = await Promise.all((await memory.list(null, 1_000)).map(sizeOf));
    return { totalBytes, freeBytes: sizes.reduce((free, bytes) => free - bytes, totalBytes) };
  }
  const disk = overriding(memory, { space });
  const cached = new Set<BlobLocation>();
  async function* listCached(): AsyncGenerator<Reclaimable> {
    for (const at of cached)
      yield {
        bytes: await sizeOf(at),
        remove: () => memory.delete(at).then(() => cached.delete(at)),
      };
  }
  const guardIn = (own: Env) =>
    createDiskGuard(
      own,
      {
        store,
        blobs: disk,
        replaceable: [() => listIdleUploads(own, { store, blobs: disk }, { signal }), listCached],
      },
      signal,
    );
  const guard = guardIn(env);
  const by = () => ({ actor: "ann", nowMs: env.clock.now() });
  async function push(name: string, image = testImage(name)) {
    const of = { repository: repository(name), digest: image.digest };
    for (const digest of image.blobs) {
      const file = await memory.create();
      await file.append(blob);
      await file.commit();
      const stored = { location: file.location, bytes: blob.length, uploadId: null, isStored };
      const { surplus } = value(await commitBlob(store, { ...of, digest, ...stored, ...by() }));
      if (surplus !== null) await memory.delete(surplus);
    }
    value(await pushManifest(store, of.repository, image, ["v1"]));
    return of;
  }
  async function begin() {
    const file = await guard.blobs.create();
    const record = { id: env.random.uuid(), repository: repository("brief/new") };
    const started = { location: file.location, startedMs: env.clock.now(), ...by() };
    value(await createUpload(store, { ...record, ...started }));
    return { file, record };
  }
  return {
    by,
    push,
    cached,
    configure: async (change: Record<string, string>) =>
      value(await changeConfiguration(store, { change, ...by() })),
    /** Takes space as another program would. */
    async fill(chunks: number) {
      const file = await memory.create();
      await file.append(Buffer.alloc(chunks * blob.length));
      await file.close();
      return file.location;
    },
    guard,
    guardIn,
    otherGuard: guardIn(env),
    collecting: runLoops(
      env,
      [createCollector(env, { store, blobs: disk }, { graceMs }).loop],
      signal,
    ),
    usage: createUsageCache(env, store, signal),
    expire: () => expireTrash(env, store, { graceMs, signal }),
    async discard(name: string, image = testImage(name)) {
      value(await deleteArtifact(store, { ...(await push(name, image)), ...by() }));
      await env.clock.sleep(2);
    },
    async upload(chunks: number) {
      const { file } = await begin();
      await file.expect?.(chunks * blob.length, "rest");
      for (let chunk = 0; chunk < chunks; chunk += 1) {
        await file.append(blob);
        if ((await space()).freeBytes < 0) throw new IoError("disk-full", "no space left");
      }
    },
    begin,
    listed: async () =>
      (await read((reader) => listOldestEntries(reader, { limit: 100 }))).map(({ path }) => path),
  };
}

/** The period is a minute in `library`, and ten seconds in `brief`. */
function check(
  name: string,
  body: (world: MetaWorld & ReturnType<typeof createWorld>) => Promise<void>,
) {
  test(name, () =>
    withMeta({}, async (meta) => {
      const stop = new AbortController();
      const world = createWorld(meta, stop.signal);
      value(await saveTrashSettings(meta.store, { retentionMs: 60_000 }));
      await world.configure({ trash_min_age: "0" });
      const brief = { name: "brief" as ProjectName, metadata: { trash_retention: "10s" } };
      value(
        await createProject(meta.store, { ...brief, public: false, ownerId: 1, ...world.by() }),
      );
      await body({ ...meta, ...world }).finally(() => stop.abort());
      await world.collecting;
    }),
  );
}

test("a period is stored in one spelling, and a doubtful one is refused", () => {
  const stored = {
    "2 weeks": "14d",
    "90m": "90m",
    OFF: "off",
    "0": "off",
    on: "7d",
    "": "default",
  };
  for (const [text, expected] of Object.entries(stored)) {
    assert.deepEqual(normalizeTrashSetting(text), { ok: true, value: expected });
  }
  for (const text of ["1", "7", "-1d", "366d", "1ms", "1M", "never"]) {
    assert.equal(normalizeTrashSetting(text).ok, false, text);
  }
});

check("each project's entries expire after its period, except in read-only mode", async (world) => {
  const { env, store, by, discard, expire, listed } = world;
  for (const name of ["library/a", "brief/b", "brief/c"]) await discard(name);
  assert.equal(await expire(), 0);
  await env.clock.sleep(10_000);
  await discard("brief/d");
  await expire();
  assert.deepEqual(await listed(), ["a", "d"]);
  await env.clock.sleep(60_000);
  for (const read_only of [true, false]) {
    value(await changeConfiguration(store, { change: { read_only }, ...by() }));
    assert.equal(await expire(), read_only ? 0 : 2);
  }
});

check("a server without the flag has the default period", async (world) => {
  const { store, read, discard, expire } = world;
  await discard("library/a");
  value(await saveTrashSettings(store, { retentionMs: null }));
  assert.equal((await read((at) => readTrashPeriod(at, null))).periodMs, 7 * 86_400_000);
  assert.equal(await expire(), 0);
  value(await saveTrashSettings(store, { retentionMs: 0 }));
  assert.equal(await expire(), 1);
  const proxy = { registryId: 1, metadata: { trash_retention: "7d" } };
  assert.equal((await read((at) => readTrashPeriod(at, proxy))).periodMs, 0);
});

check(
  "a shared layer counts once, and is reclaimable only if nothing else uses it",
  async (world) => {
    const a = testImage("a", { layers: ["base", "live", "both"] });
    const b = testImage("b", { layers: ["base"] });
    const c = testImage("c", { layers: ["both"] });
    await world.push("library/live", testImage("live", { layers: ["live"] }));
    await world.discard("library/a", a);
    await world.discard("library/b", b);
    await world.discard("brief/c", c);
    const usage = (images: (typeof a)[], blobs: number, reclaimable: number) => {
      const manifests = images.reduce((sum, { bytes }) => sum + bytes.length, 0);
      const [bytes, reclaimableBytes] = [blobs, reclaimable].map(
        (n) => manifests + n * blob.length,
      );
      return { entries: images.length, bytes, reclaimableBytes, isComplete: true };
    };
    assert.deepEqual(await world.usage(1), usage([a, b], 5, 3));
    assert.deepEqual(await world.usage(2), usage([c], 2, 1));
    assert.deepEqual(await world.usage(null), usage([a, b, c], 6, 5));
  },
);

check(
  "an upload that exceeds the free space evicts the oldest entries that free any",
  async (world) => {
    await world.push("library/live");
    await world.discard("library/copy", testImage("library/live"));
    const names = [..."abcdefghijklmno"];
    for (const [at, name] of names.entries())
      await world.discard(`${at % 2 ? "brief" : "library"}/${name}`);
    await world.upload(16);
    const [copy, ...left] = await world.listed();
    assert.equal(copy, "copy");
    assert.ok(left.length >= 5, `only ${left} are left`);
    assert.deepEqual(left, names.slice(-left.length));
  },
);

check(
  "the reserve is kept without an upload, but not while a backup holds the bytes",
  async (world) => {
    const names = [..."abcdefghijklmnopqrs"];
    for (const name of names) await world.discard(`library/${name}`);
    value(await createHold(world.env, world.store, { id: "backup", actor: "ann" }));
    await world.guard.keepReserve();
    assert.deepEqual(await world.listed(), names);
    await deleteHold(world.store, "backup");
    await world.env.clock.sleep(1_000);
    await world.guard.keepReserve();
    assert.deepEqual(await world.listed(), names.slice(1));
    assert.equal((await world.guard.blobs.space())?.freeBytes, totalBytes / 10);
  },
);

check("two processes together evict no more than one would", async (world) => {
  const names = [..."abcdefghijklmnopqrstuvwx"];
  for (const name of names) await world.discard(`library/${name}`);
  const late = world.env.clock.sleep(3).then(world.otherGuard.keepReserve);
  await Promise.all([world.guard.keepReserve(), late]);
  assert.deepEqual(await world.listed(), names.slice(6));
});

test("later deletions do not hide the work that an eviction waits for", () =>
  withMeta({}, async ({ store, read }) => {
    const items = [{ kind: "blob", digest: testImage("a").digest }] as const;
    for (let row = 0; row < 140; row += 1) {
      await store.transact(async (at) =>
        addWork(at, "condemned", { atMs: 0, items, isUrgent: row === 70 }),
      );
    }
    assert.equal((await read((at) => listUrgentWork(at, "condemned", 0n))).length, 1);
  }));

check("a start without the flag keeps the longer period for earlier entries", async (world) => {
  const dayMs = 86_400_000;
  const { nowMs } = world.by();
  for (const retentionMs of [30 * dayMs, null, null])
    value(await saveTrashSettings(world.store, { retentionMs }));
  const period = await world.read((at) => readTrashPeriod(at, null));
  assert.equal(keptMsOf(period, nowMs - dayMs), 30 * dayMs);
  assert.equal(keptMsOf(period, nowMs + dayMs), 7 * dayMs);
});

check("the period of a restored entry counts from the restore", async (world) => {
  await world.discard("brief/a");
  await world.env.clock.sleep(20_000);
  await world.store.transact((at) => restartTrashPeriods(at, world.by().nowMs));
  await world.env.clock.sleep(9_000);
  assert.equal(await world.expire(), 0);
  await world.env.clock.sleep(2_000);
  assert.equal(await world.expire(), 1);
});

check(
  "an entry with a running or just stopped image neither expires nor makes room",
  async (world) => {
    for (const name of "abcdefghijkl") await world.discard(`library/${name}`);
    await world.discard("library/same", testImage("library/a"));
    await runOn(world, "n", [testImage("library/a")]);
    await assert.rejects(world.upload(38), { code: "disk-full" });
    await world.env.clock.sleep(60_000);
    await world.expire();
    assert.deepEqual(await world.listed(), ["a", "same"]);
    await runOn(world, "n", []);
    assert.equal(await world.expire(), 0);
    await outwaitStopped(world);
    assert.equal(await world.expire(), 2);
  },
);

for (const [kind, digest] of Object.entries({
  "its configuration": testImage("library/a").blobs[0] ?? "",
  "a substitute": substituteFor("r.test/library/a:1", "one"),
})) {
  check(`an entry outlasts its period while a node reports ${kind}`, async (world) => {
    for (const name of "ab") await world.discard(`library/${name}`);
    await runOn(world, "n", [{ digest, image: "" }]);
    await world.env.clock.sleep(60_000);
    await world.expire();
    assert.deepEqual(await world.listed(), ["a"]);
    await runOn(world, "n", []);
    await outwaitStopped(world);
    assert.equal(await world.expire(), 1);
  });
}

check("an unreadable entry blocks neither eviction nor expiry", async (world) => {
  for (const name of "abcdefghijklmnopqrs") await world.discard(`brief/${name}`);
  const [oldest] = await world.read((reader) => listOldestEntries(reader, { limit: 1 }));
  assert.ok(oldest);
  await world.store.transact(async (at) => at.put(listedEntries.key(oldest), Buffer.from("\x01{")));
  await world.guard.keepReserve();
  await world.env.clock.sleep(10_000);
  assert.equal(await world.expire(), 18);
  assert.equal(await world.read((reader) => reader.get(listedEntries.key(oldest))), null);
});

check("eviction frees the blobs of a repository whose deletion is unfinished", async (world) => {
  const { env, store, by, push, upload, listed } = world;
  // One step deletes 32 of them.
  for (let at = 0; at < 33; at += 1) await push("library/big", testImage(`${at}`, { layers: [] }));
  const deletion = { repository: repository("library/big"), ...by() };
  value(await condemnRepository(store, deletion));
  assert.equal(value(await advanceDeletion(store, deletion.repository)), "more");
  // The collector marks their links in its next round.
  await env.clock.sleep(2_000);
  await upload(16);
  assert.ok((await listed()).length >= 5);
});

check(
  "no upload purges an entry under the minimum age, or an older one with the same blobs",
  async (world) => {
    await world.configure({ trash_min_age: "30s" });
    for (const name of "abcdefghijkl") await world.discard(`library/${name}`);
    await world.env.clock.sleep(30_000);
    await world.discard("library/young", testImage("library/a"));
    await assert.rejects(world.upload(38), { code: "disk-full" });
    await world.upload(37);
    const left = await world.listed();
    assert.deepEqual(
      ["a", "b", "young"].filter((name) => left.includes(name)),
      ["a", "young"],
    );
  },
);

check("a stated length removes nothing, and is refused if it cannot fit", async (world) => {
  await world.discard("library/a");
  world.cached.add(await world.fill(10));
  await world.fill(20);
  const file = await world.guard.blobs.create();
  await file.expect?.(19 * blob.length, "rest");
  await world.guard.keepReserve();
  for (const chunks of [20, 41])
    await assert.rejects(async () => file.expect?.(chunks * blob.length, "rest"), {
      code: "disk-full",
    });
  assert.deepEqual([await world.listed(), world.cached.size], [["a"], 1]);
});

for (const kind of ["streamed", "chunked"]) {
  check(`a ${kind} upload that does not fit evicts cached content, but no entry`, async (world) => {
    const names = [..."abcdefghij"];
    for (const name of names) await world.discard(`library/${name}`);
    world.cached.add(await world.fill(4));
    const { file, record } = await world.begin();
    async function send() {
      for (let chunk = 0; chunk < 41; chunk += 1) {
        if (kind === "chunked") await file.expect?.(blob.length, "chunk");
        await file.append(blob);
        await world.guardIn(world.env).keepReserve();
      }
    }
    await assert.rejects(send, { code: "disk-full" });
    await file.close();
    value(await deleteUpload(world.store, record));
    const deleting = world.env.clock.sleep(500).then(() => world.guard.blobs.delete(file.location));
    await Promise.all([world.otherGuard.keepReserve(), deleting]);
    assert.deepEqual([await world.listed(), world.cached.size], [names, 0]);
  });
}

check(
  "streamed uploads within the reserve succeed on a disk full of old entries",
  async (world) => {
    for (const name of "abcdefghijklmnopqr") await world.discard(`library/${name}`);
    for (const name of "stuvw") {
      const { file, record } = await world.begin();
      for (let chunk = 0; chunk < 3; chunk += 1) await file.append(blob);
      await file.commit();
      const stored = { location: file.location, bytes: file.bytes, uploadId: record.id, isStored };
      const { digest } = testImage(name);
      value(await commitBlob(world.store, { ...record, ...stored, digest, ...world.by() }));
    }
    assert.deepEqual(await world.listed(), [..."ghijklmnopqr"]);
  },
);

check("a refused stream purges old entries only if its retry will then fit", async (world) => {
  const { blobs } = world.guard;
  async function stream(chunks: number, end = async () => {}) {
    const { file, record } = await world.begin();
    async function drain(take: TakeChunk) {
      for (let chunk = 0; chunk < chunks; chunk += 1) await take(blob);
      await end();
    }
    try {
      await withRoomForRetry(blobs, { body: { bytes: null, drain }, file }, (body) =>
        body.drain((chunk) => file.append(chunk)).then(() => file.bytes),
      );
    } finally {
      await file.close();
      value(await deleteUpload(world.store, record));
      await blobs.delete(file.location);
    }
  }
  await world.configure({ trash_min_age: "30s" });
  await world.fill(10);
  const names = [..."abcdefghijkl"];
  for (const name of names) await world.discard(`library/${name}`);
  await assert.rejects(stream(12), { code: "disk-full" });
  await world.env.clock.sleep(30_000);
  for (const chunks of [30, Number.POSITIVE_INFINITY])
    await assert.rejects(stream(chunks), { code: "disk-full" });
  await assert.rejects(stream(12, () => Promise.reject(new IoError("aborted", "gone"))));
  assert.deepEqual(await world.listed(), names);
  assert.match(await problemsOf<typeof world>(world, uploadRefused), /did not fit/);

  await assert.rejects(stream(12), { code: "disk-full" });
  assert.equal(await problemsOf<typeof world>(world, uploadRefused), "");
  await stream(12);
  assert.deepEqual(await world.listed(), names.slice(4));
});

check("entries stay if purging them would not restore the reserve", async (world) => {
  await world.discard("library/a");
  await world.fill(37);
  await world.guard.keepReserve();
  assert.deepEqual(await world.listed(), ["a"]);
});

check("garbage and abandoned pushes go first, then cached content, then entries", async (world) => {
  const { env, store, fill, cached, by } = world;
  await world.discard("library/a");
  await world.configure({ trash_retention: "off" });
  await world.discard("library/garbage");
  const of = { repository: repository("library/left"), ...by() };
  value(
    await createUpload(store, {
      ...of,
      id: env.random.uuid(),
      location: await fill(2),
      startedMs: of.nowMs,
    }),
  );
  const stored = { location: await fill(2), bytes: 2 * blob.length, uploadId: null, isStored };
  value(await commitBlob(store, { ...of, ...stored, digest: testImage("left").digest }));
  cached.add(await fill(2));
  await fill(26);
  await env.clock.sleep(2_000);
  const later = {
    ...env,
    clock: overriding(env.clock, { now: () => env.clock.now() + 3_600_000 }),
  };
  const guard = world.guardIn(later);
  for (const [chunks, ...left] of [
    [6, 1, 1],
    [2, 0, 1],
    [2, 0, 0],
  ] as const) {
    await fill(chunks);
    await guard.keepReserve();
    assert.deepEqual([cached.size, (await world.listed()).length], left);
    assert.equal((await world.guard.blobs.space())?.freeBytes, totalBytes / 10);
  }
});

for (const activity of ["is uploading", "has just finished"]) {
  check(`a long push keeps its first blobs if it ${activity} another`, async (world) => {
    const { env, store, fill } = world;
    const of = { repository: repository("library/model"), ...world.by() };
    async function commit(name: string, nowMs: number) {
      const stored = { location: await fill(2), bytes: 2 * blob.length, uploadId: null, isStored };
      value(await commitBlob(store, { ...of, ...stored, nowMs, digest: testImage(name).digest }));
      return stored.location;
    }
    const startedMs = of.nowMs - 0.75 * graceMs;
    const first = await commit("first", startedMs);
    if (activity === "is uploading") {
      const upload = { id: env.random.uuid(), location: await fill(2), startedMs };
      value(await createUpload(store, { ...of, ...upload }));
    } else await commit("second", of.nowMs);
    world.cached.add(await fill(2));
    await fill(32);
    await world.guard.keepReserve();
    assert.notEqual(await world.guard.blobs.stat(first), null);
    assert.equal(world.cached.size, 0);
  });
}
