// Backups to a destination that has files which it refuses to read.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { listBackups } from "./catalog.ts";
import type { Destination } from "./destinations/destination.ts";
import { blobPath, manifestPath } from "./layout.ts";
import { backUp, createTestEnv, digestOf, restore, signal } from "./testing/fixtures.ts";
import { createMemoryDestination } from "./testing/memory-destination.ts";
import { createMemorySource } from "./testing/memory-source.ts";
import { verifyBackup } from "./verify.ts";

async function createArchive() {
  const inner = createMemoryDestination();
  const archived = new Set<string>();
  const denial = new IoError("io", "archived", { code: "EACCES" });
  const destination: Destination = {
    ...inner,
    read: (path) => (archived.has(path) ? Promise.reject(denial) : inner.read(path)),
    readableSize: async (path) => (archived.has(path) ? "denied" : inner.size(path)),
    write: (path, content) => inner.write(path, content).then(() => void archived.delete(path)),
  };
  const source = createMemorySource({ blobs: ["one", "two"] });
  const { backup } = await backUp(source, destination);
  return { source, destination, archived, id: backup.id };
}

test("a backup copies an unreadable blob again", async () => {
  const { source, destination, archived } = await createArchive();
  archived.add(blobPath(digestOf("one")));
  assert.equal((await backUp(source, destination)).copiedBlobs, 1);
  assert.deepEqual((await restore(destination)).blobs, ["one", "two"]);
});

test("an unreadable blob that cannot be replaced is reported, and the others are still copied", async () => {
  const { destination, archived } = await createArchive();
  archived.add(blobPath(digestOf("one")));
  const write: Destination["write"] = (path, content) =>
    archived.has(path)
      ? Promise.reject(new IoError("io", "archived", { code: "EACCES" }))
      : destination.write(path, content);
  const source = createMemorySource({ blobs: ["one", "three"] });
  const { obstacle = "" } = await backUp(source, { ...destination, write });
  assert.match(obstacle, /refuses to read/);
  archived.clear();
  assert.deepEqual((await restore(destination)).blobs, ["one", "three"]);
});

test("the only copy of a blob is not good while it is unreadable, and is used again afterwards", async () => {
  const { source, destination, archived } = await createArchive();
  archived.add(blobPath(digestOf("one")));
  source.contents.delete("location-0");
  assert.equal((await verifyBackup(createTestEnv(), destination, {}, signal)).problemCount, 1);
  const { obstacle = "", deleted } = await backUp(source, destination, { keep: 1 });
  assert.match(obstacle, /refuses to read/);
  assert.deepEqual(deleted, []);
  archived.clear();
  await backUp(source, destination, { keep: 1 });
  assert.deepEqual((await restore(destination)).blobs, ["one", "two"]);
});

test("an unreadable backup stops no new one, and keeps its blobs", async () => {
  const { destination, archived, id } = await createArchive();
  archived.add(manifestPath(id));
  await backUp(createMemorySource({ blobs: ["three"] }), destination, { keep: 1 });
  assert.deepEqual(
    (await listBackups(destination)).map(({ status }) => status),
    ["unreadable", "complete"],
  );
  archived.clear();
  assert.deepEqual((await restore(destination, { id })).blobs, ["one", "two"]);
});

test("a first backup is not good if its new blobs cannot be read back", async () => {
  const inner = createMemoryDestination();
  const readableSize = async (path: string) => (await inner.size(path)) && ("denied" as const);
  const created = await backUp(createMemorySource({ blobs: ["one"] }), { ...inner, readableSize });
  assert.match(created.obstacle ?? "", /refuses to read/);
});
