import assert from "node:assert/strict";
import { mkdir, mkdtemp, readdir, rename, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { blobPath } from "../layout.ts";
import type { BackupSource, BlobItem } from "../source.ts";
import { backUp, createTestEnv, digestOf, restore, signal } from "../testing/fixtures.ts";
import {
  createMemoryDestination,
  createMemorySource,
  destinationConformance,
  type MemorySource,
} from "../testing/index.ts";
import { verifyBackup } from "../verify.ts";
import { createDirectoryDestination } from "./directory.ts";

async function temporaryFolder(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "sampan-backup-"));
  t.after(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

destinationConformance("memory", async () => createMemoryDestination());
destinationConformance("directory", async (t) =>
  createDirectoryDestination(join(await temporaryFolder(t), "new", "folder")),
);

test("a directory reads files of any size in bounded pieces", async (t) => {
  const destination = createDirectoryDestination(await temporaryFolder(t));
  const pieceBytes = 256 * 1024;
  for (const bytes of [0, 1, pieceBytes, 2 * pieceBytes + 1]) {
    const content = Buffer.alloc(bytes, "content");
    await destination.write("file", content);
    const pieces = [];
    for await (const piece of (await destination.read("file")) ?? []) pieces.push(piece);
    assert.deepEqual(Buffer.concat(pieces), content);
    assert.equal(pieces.length, Math.ceil(bytes / pieceBytes));
  }
});

test("only its owner can read a backup, and the leftovers of a killed one are removed", async (t) => {
  const folder = await temporaryFolder(t);
  await mkdir(join(folder, "lost+found"), { mode: 0o700 });
  await mkdir(join(folder, ".partial"));
  await writeFile(join(folder, ".partial", "killed"), "half");
  const source = createMemorySource({ records: { a: "1" }, blobs: ["b"] });
  const destination = createDirectoryDestination(folder);
  await backUp(source, destination);
  const { backup } = await backUp(source, destination, { keep: 1 });
  assert.deepEqual(await readdir(join(folder, "backups")), [backup.id]);
  for (const path of await readdir(folder, { recursive: true })) {
    assert.doesNotMatch(path, /killed/);
    assert.equal((await stat(join(folder, path))).mode & 0o077, 0, path);
  }
});

test("a backup whose folder is a symbolic link is not taken for a leftover", async (t) => {
  const folder = await temporaryFolder(t);
  const contents = { records: { a: "1" }, files: {}, blobs: ["only in the first"] };
  const destination = createDirectoryDestination(join(folder, "destination"));
  const { id } = (await backUp(createMemorySource(contents), destination)).backup;
  const link = join(folder, "destination", "backups", id);
  await rename(link, join(folder, "moved"));
  await symlink(join(folder, "moved"), link);
  await backUp(createMemorySource(), destination);
  assert.deepEqual(await restore(destination, { id }), contents);
});

test("a directory with other files is refused and left as it was", async (t) => {
  const folder = await temporaryFolder(t);
  await writeFile(join(folder, "notes.txt"), "mine");
  await assert.rejects(backUp(createMemorySource(), createDirectoryDestination(folder)), {
    code: "refused",
    message: /contains "notes.txt"/,
  });
  const file = createDirectoryDestination(join(folder, "notes.txt"));
  await assert.rejects(backUp(createMemorySource(), file), {
    message: /part of the path is a file/,
  });
  assert.deepEqual(await readdir(folder), ["notes.txt"]);
});

/** Its batches omit the blob "omitted" and alter the blob "altered". */
function inBatches(source: MemorySource, sizes: number[] = []): BackupSource {
  const readSmallBlobs = async (blobs: readonly BlobItem[]) => {
    sizes.push(blobs.length);
    return blobs.map(({ digest, location }) => {
      if (digest === digestOf("altered")) return Buffer.from("ALTERED");
      return digest === digestOf("omitted") ? null : (source.contents.get(location) ?? null);
    });
  };
  return { open: async (stop) => ({ ...(await source.open(stop)), readSmallBlobs }) };
}

for (const kind of ["memory", "directory"]) {
  test(`${kind}: small blobs go in batches, and alone if a batch does not supply them`, async (t) => {
    const destination =
      kind === "memory"
        ? createMemoryDestination()
        : createDirectoryDestination(await temporaryFolder(t));
    const alone = ["omitted", "altered", "x".repeat(65_537)];
    const many = Array.from({ length: 130 }, (_, index) => `blob ${index}`);
    const blobs = ["", "twice", "twice", ...alone, ...many, "twice"];
    const source = createMemorySource({ blobs });
    const sizes: number[] = [];
    const first = await backUp(inBatches(source, sizes), destination);
    assert.equal(first.copiedBlobs, new Set(blobs).size);
    assert.deepEqual(source.reads.sort(), alone.map(digestOf).sort());
    assert.equal(sizes.length, 2);
    assert.deepEqual((await restore(destination)).blobs, blobs);

    await destination.write(blobPath(digestOf("blob 1")), Buffer.from("BLOB 1"));
    await destination.write(blobPath(digestOf("blob 2")), Buffer.from("blob 2 and more"));
    await destination.remove(blobPath(digestOf("blob 4")));
    const problems = async () =>
      (await verifyBackup(createTestEnv(), destination, {}, signal)).problemCount;
    assert.equal(await problems(), 3);
    assert.equal((await backUp(inBatches(source), destination)).copiedBlobs, 3);
    assert.equal(await problems(), 0);
  });
}

test("a batch that cannot be written fails the backup and leaves no partial files", async (t) => {
  const folder = await temporaryFolder(t);
  const destination = createDirectoryDestination(folder);
  await backUp(createMemorySource(), destination);
  await symlink(join(folder, "absent", "volume"), join(folder, "blobs"));
  await assert.rejects(backUp(inBatches(createMemorySource({ blobs: ["a", "b"] })), destination), {
    code: "io",
    message: /cannot write /,
  });
  assert.deepEqual(await readdir(join(folder, ".partial")), []);
});
