import { deepEqual, equal, rejects } from "node:assert/strict";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { type TestContext, test } from "node:test";
import { err, ok } from "@sampan/env";
import { sharedStagingName, TreeWriter } from "./tree-writer.ts";

async function setUp(t: TestContext, busy: readonly string[] = []) {
  const folder = await mkdtemp(join(tmpdir(), "sampan-tree-"));
  t.after(() => rm(folder, { recursive: true }));
  const locks: string[] = [];
  const writer = new TreeWriter(async (path) => {
    const name = relative(folder, path);
    locks.push(name);
    return busy.includes(name) ? err("another dfget") : ok({ release: async () => {} });
  });
  const write = (name: string, text = name) =>
    writer.write({ output: join(folder, name), overwrite: false, content: Buffer.from(text) });
  const list = async () => (await readdir(folder, { recursive: true })).sort();
  return { folder, list, locks, write, writer };
}

test("the files of a directory share one lock, and replace nothing", async (t) => {
  const { folder, list, locks, write, writer } = await setUp(t);
  await Promise.all([write("a"), write("b")]);
  await rejects(write("a", "other"), { code: "exists" });
  await write("sub/c");
  await writer.close();
  deepEqual(locks, [`${sharedStagingName}/lock`, `sub/${sharedStagingName}/lock`]);
  deepEqual(await list(), ["a", "b", "sub", "sub/c"]);
  equal(await readFile(join(folder, "a"), "utf8"), "a");
});

test("beside another download into the directory, each file is locked by itself", async (t) => {
  const { list, write, writer } = await setUp(t, [`${sharedStagingName}/lock`, ".b.dfget/lock"]);
  await write("a");
  await rejects(write("b"), { code: "busy" });
  await writer.close();
  deepEqual(await list(), ["a"]);
});

test("what a killed download has left is removed, even if no file is missing", async (t) => {
  const { folder, list, writer } = await setUp(t);
  await mkdir(join(folder, sharedStagingName));
  await writeFile(join(folder, sharedStagingName, "left.data"), "half");
  await writer.tidy(folder, ["a"]);
  await writer.close();
  deepEqual(await list(), []);
});
