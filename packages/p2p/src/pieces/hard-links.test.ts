// Which changes of a hard-linked file make the store check its pieces again.

import assert from "node:assert/strict";
import fs from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { WriteWatch } from "@sampan/env/write-watch";
import { sampleBlob, writePiece } from "./conformance.ts";
import { FileSpace } from "./file-space.ts";
import { openFilePieces } from "./files.ts";

const stream = { write: () => undefined };
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const blob = sampleBlob(1);

async function openLinked(t: TestContext) {
  const directory = await fs.mkdtemp(join(tmpdir(), "sampan-links-"));
  const store = await openFilePieces(env, { directory, bytesMax: 2 ** 30 });
  t.after(() => store.close().then(() => fs.rm(directory, { recursive: true })));
  const held = await store.open(blob.digest, blob.content.byteLength);
  for (let piece = 0; piece < 5; piece++) await writePiece(held, blob, piece);
  await held.prove();
  const reads = t.mock.method(FileSpace.prototype, "read").mock;
  const counts = t.mock.method(WriteWatch.prototype, "count").mock;
  await held.expose();
  const watch = counts.calls[0]?.this;
  assert.ok(watch instanceof WriteWatch);
  const [path, output] = [held.file?.path ?? "", join(directory, "output")];
  await fs.link(path, output);
  await fs.chmod(output, 0o644);
  const { atime, mtime, ctimeMs } = await fs.stat(output);
  const restoreTime = async (): Promise<void> => {
    // The kernel's file times advance in ticks.
    do await fs.utimes(output, atime, mtime);
    while ((await fs.stat(output)).ctimeMs === ctimeMs);
  };
  return { held, path, output, reads, restoreTime, isExact: watch.isExact };
}

const inexact = "needs the addon and a local file system";

test("adding and removing links makes the store read nothing", async (t) => {
  const { held, path, output, reads, restoreTime, isExact } = await openLinked(t);
  if (!isExact) return t.skip(inexact);
  for (const change of [restoreTime, () => fs.rm(output), () => fs.link(path, output)]) {
    await change();
    await held.expose();
    await held.check({ first: 0, count: 5 });
  }
  assert.equal(reads.callCount(), 0);
});

const edits: Record<string, (path: string) => Promise<void>> = {
  write: (path) => fs.writeFile(path, "my edit", { flag: "r+" }),
  truncation: (path) => fs.truncate(path).then(() => fs.truncate(path, blob.content.byteLength)),
};

for (const [name, edit] of Object.entries(edits)) {
  test(`neither a restored time nor a new link hides a ${name}`, async (t) => {
    const { held, output, restoreTime } = await openLinked(t);
    await edit(output);
    await restoreTime();
    await fs.link(output, `${output}-2`);
    await assert.rejects(held.expose(), { code: "corrupt" });
  });
}

test("the store moves to a copy of a file that a user keeps open for writing", async (t) => {
  const { held, path, output, restoreTime, isExact } = await openLinked(t);
  if (!isExact) return t.skip(inexact);
  const writer = await fs.open(output, "r+");
  t.after(() => writer.close());
  await restoreTime();
  await held.expose();
  await writer.write("my edit");
  assert.ok(blob.content.equals(await fs.readFile(path)));
});

test("a link whose time keeps changing does not delay new links forever", async (t) => {
  const { read } = FileSpace.prototype;
  const { held, path, output, reads } = await openLinked(t);
  let seconds = 0;
  const touch = () => fs.utimes(output, 0, ++seconds);
  reads.mockImplementation(async function (this: FileSpace, into: Uint8Array, position: number) {
    assert.ok(seconds < 100, "the file is checked again and again");
    await touch();
    await read.call(this, into, position);
  });
  await touch();
  await held.expose();
  assert.ok(held.file?.isExposed);
  assert.ok(blob.content.equals(await fs.readFile(path)));
});
