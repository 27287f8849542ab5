import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import {
  createBackup,
  deleteBackup,
  listBackups,
  openBackup,
  type Progress,
  verifyBackup,
} from "./index.ts";
import { blobPath, manifestPath } from "./layout.ts";
import { backUp, createTestEnv, digestOf, pathsIn, restore, signal } from "./testing/fixtures.ts";
import { createMemoryDestination, createMemorySource } from "./testing/index.ts";

const env = createTestEnv();
const older = { records: { a: "1" }, files: {}, blobs: ["shared", "older"] };
const newer = { records: { a: "2", b: "3" }, files: { key: "4" }, blobs: ["shared", "x", "yy"] };
const pathsOf = (blobs: string[]): string[] => blobs.map((blob) => blobPath(digestOf(blob))).sort();

test("content with several locations is copied once, and progress reaches the totals", async () => {
  const source = createMemorySource({ records: { a: "1" }, blobs: ["same", "same", "other"] });
  const seen: Progress[] = [];
  await backUp(source, createMemoryDestination(), { onProgress: (each) => seen.push(each) });
  assert.equal(source.reads.length, 2);
  assert.equal(source.openSessions, 0);
  assert.deepEqual(seen.at(-1), {
    phase: "blobs",
    records: 1,
    blobs: 3,
    blobBytes: 13,
    doneBlobs: 3,
    doneBytes: 13,
    copiedBlobs: 2,
    copiedBytes: 9,
  });
});

test("after a kill at any change, complete backups restore and a rerun cleans up", async () => {
  const start = createMemoryDestination();
  const first = await backUp(createMemorySource(older), start);
  const options = { keep: 1, chunkBytes: 1 };
  for (const files of [new Map<string, Buffer>(), start.files]) {
    let changes = 0;
    for (let limit = 0; changes >= limit; limit += 1) {
      const dying = createMemoryDestination(new Map(files));
      changes = 0;
      dying.beforeChange = () => {
        changes += 1;
        if (changes > limit) throw new IoError("killed", "killed");
      };
      await backUp(createMemorySource(newer), dying, options).catch((error: unknown) =>
        assert.match(String(error), /killed/),
      );

      const destination = createMemoryDestination(dying.files);
      const complete = (await listBackups(destination)).filter((b) => b.status === "complete");
      assert.ok(files.size === 0 || complete.length > 0);
      for (const { id } of complete) {
        const isFirst = files.size > 0 && id === first.backup.id;
        assert.deepEqual(await restore(destination, { id }), isFirst ? older : newer);
      }
      const absent = pathsOf(newer.blobs).filter((path) => !destination.files.has(path));
      const rerun = await backUp(createMemorySource(newer), destination, options);
      assert.equal(rerun.copiedBlobs, absent.length);
      assert.deepEqual(await restore(destination), newer);
      const others = (await pathsIn(destination, "")).filter((p) => !p.includes(rerun.backup.id));
      assert.deepEqual(others, [...pathsOf(newer.blobs), "sampan-backup.json"]);
    }
    assert.ok(changes > 20);
  }
});

test("pruning lists the backups a fixed number of times, however many there are", async () => {
  const destination = createMemoryDestination();
  let listings = 0;
  const list = (folder: string) => {
    if (folder === "backups/") listings += 1;
    return destination.list(folder);
  };
  const counts = new Set<number>();
  for (let round = 0; round < 3; round += 1) {
    listings = 0;
    await backUp(createMemorySource(older), { ...destination, list }, { keep: 10 });
    counts.add(listings);
  }
  assert.equal(counts.size, 1);
});

test("the manifest is written between two syncs, after everything else", async () => {
  const destination = createMemoryDestination();
  const changes: string[] = [];
  destination.beforeChange = (operation, path) => {
    if (!path.startsWith("locks/")) changes.push(`${operation} ${path}`.trim());
  };
  const { backup } = await backUp(createMemorySource(newer), destination);
  assert.deepEqual(changes.slice(-3), ["sync", `write ${manifestPath(backup.id)}`, "sync"]);
});

test("a full destination keeps its last backup, and deleting the failed one frees space", async () => {
  const destination = createMemoryDestination();
  await backUp(createMemorySource(older), destination);
  destination.beforeChange = (operation, path) => {
    if (operation === "write" && path.endsWith(".jsonl")) throw new IoError("disk-full", "full");
  };
  const source = createMemorySource(newer);
  await assert.rejects(backUp(source, destination, { keep: 1 }), { code: "disk-full" });
  assert.equal(source.openSessions, 0);
  const failed = (await listBackups(destination))[1];
  assert.equal(failed?.status, "incomplete");
  await assert.rejects(restore(destination, { id: failed.id }), /is incomplete/);
  assert.equal((await deleteBackup(env, destination, failed.id, signal)).removedBlobs, 2);
  assert.deepEqual(await restore(destination), older);
  await assert.rejects(deleteBackup(env, destination, "../x", signal), /has no backup "..\/x"/);
});

test("an aborted backup stops copying and releases the source and the lock", async () => {
  const blobs = Array.from({ length: 100 }, (_, index) => `blob ${index}`);
  const source = createMemorySource({ blobs });
  const destination = createMemoryDestination();
  const stop = new AbortController();
  const onProgress = ({ doneBlobs }: Progress) => doneBlobs > 0 && stop.abort(new Error("stop"));
  const running = createBackup(env, { source, destination }, { onProgress }, stop.signal);
  await assert.rejects(running, /stop/);
  assert.ok(source.reads.length < 50);
  assert.equal(source.openSessions, 0);
  assert.deepEqual(await pathsIn(destination, "locks/"), []);
});

test("a backup finishes without lost and altered blobs, and displaces no better backup", async () => {
  const destination = createMemoryDestination();
  const whole = await backUp(createMemorySource(older), destination);
  const source = createMemorySource({ blobs: ["lost", "altered", "twice", "twice", "older"] });
  for (const number of [0, 2, 4]) source.contents.delete(`location-${number}`);
  source.contents.set("location-1", Buffer.from("ALTERED"));
  const options = { keep: 1 };
  const partial = await backUp(source, destination, options);
  assert.deepEqual(partial.backup.missingBlobs, ["lost", "altered"].map(digestOf).sort());
  assert.equal((await verifyBackup(env, destination, {}, signal)).problemCount, 0);
  await assert.rejects(restore(destination), /was made without blob/);
  const next = await backUp(source, destination, options);
  assert.deepEqual(next.deleted, [partial.backup.id]);
  assert.deepEqual(await restore(destination, { id: whole.backup.id }), older);

  const worse = createMemorySource({ blobs: ["lost", "altered", "new", "twice"] });
  for (const number of [0, 1, 2]) worse.contents.delete(`location-${number}`);
  assert.deepEqual((await backUp(worse, destination, options)).deleted, []);
  assert.equal((await backUp(createMemorySource(newer), destination, options)).deleted.length, 3);
});

test("a source whose storage is gone makes a backup only on request", async () => {
  const destination = createMemoryDestination();
  await backUp(createMemorySource(older), destination);
  const source = createMemorySource(newer);
  source.contents.clear();
  for (const each of [destination, createMemoryDestination()]) {
    await assert.rejects(backUp(source, each, { keep: 1 }), /supplies none of its blobs/);
  }
  assert.deepEqual(await restore(destination), older);
  const forced = await backUp(source, destination, { keep: 1, allowMissingBlobs: true });
  assert.deepEqual([forced.backup.missingBlobs.length, forced.deleted], [2, []]);
});

test("an unreachable source does not count as a missing blob", async () => {
  const session = await createMemorySource(newer).open(signal);
  const readBlob = () => Promise.reject(new IoError("unavailable", "connection refused"));
  const source = { open: async () => ({ ...session, readBlob }) };
  await assert.rejects(backUp(source, createMemoryDestination(), { allowMissingBlobs: true }), {
    code: "unavailable",
    message: /cannot read blob sha256:\w+ from the source: connection refused/,
  });
});

test("the backups of another installation are not mixed with new ones", async () => {
  const destination = createMemoryDestination();
  await backUp(createMemorySource(older), destination);
  const before = new Map(destination.files);
  const other = createMemorySource({ origin: { installation: "other" } });
  await assert.rejects(backUp(other, destination), /another installation \(test\)/);
  assert.deepEqual(destination.files, before);
});

test("pruning keeps the latest backups if the clock goes back, and those of the original", async () => {
  const destination = createMemoryDestination();
  const take = (incarnation: string, timeMs: number) =>
    backUp(createMemorySource({ origin: { incarnation, timeMs } }), destination, { keep: 2 });
  const original = await take("original", 9_000);
  const drills = [await take("drill", 3_000), await take("drill", 2_000), await take("drill", 0)];
  assert.deepEqual(
    (await listBackups(destination)).map(({ id }) => id),
    [original, ...drills.slice(1)].map(({ backup }) => backup.id),
  );
});

test("no blob is removed while the blobs of some backup are unknown", async () => {
  for (const file of ["manifest.jsonl", "blobs-000001"]) {
    const destination = createMemoryDestination();
    const { id } = (await backUp(createMemorySource(older), destination)).backup;
    destination.files.set(`backups/${id}/${file}`, Buffer.from("damaged"));
    const { warnings } = await backUp(createMemorySource(newer), destination, { keep: 2 });
    assert.match(warnings.join(), new RegExp(`no blobs are removed until backup ${id}`));
    assert.ok(destination.files.has(blobPath(digestOf("older"))));
    assert.equal((await deleteBackup(env, destination, id, signal)).removedBlobs, 1);
  }
});

test("a restore in progress postpones pruning, but not the next backup", async () => {
  const destination = createMemoryDestination();
  const { backup } = await backUp(createMemorySource(older), destination);
  const renewing = createTestEnv();
  renewing.onSleep = () => {
    renewing.fireTimers();
    return new Promise(setImmediate);
  };
  const reader = await openBackup(renewing, destination, {}, signal);
  const source = createMemorySource(newer);
  const { warnings } = await createBackup(renewing, { source, destination }, { keep: 1 }, signal);
  assert.match(warnings.join(), /locked: a backup is being restored or verified/);
  await reader.close();
  assert.deepEqual(await restore(destination, { id: backup.id }), older);
});

test("a backup that has lost its lock leaves no manifest", async () => {
  for (const moment of [/^blobs\//, /manifest/]) {
    const destination = createMemoryDestination();
    destination.beforeChange = async (_operation, path) => {
      if (!moment.test(path)) return;
      for (const lock of await pathsIn(destination, "locks/")) destination.files.delete(lock);
    };
    await assert.rejects(backUp(createMemorySource(newer), destination), /lost the lock/);
    assert.equal((await listBackups(destination))[0]?.status, "incomplete");
  }
});
