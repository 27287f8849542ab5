import assert from "node:assert/strict";
import { mkdir, mkdtemp, readdir, rename, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { backUp, restore } from "../testing/fixtures.ts";
import {
  createMemoryDestination,
  createMemorySource,
  destinationConformance,
} from "../testing/index.ts";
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
