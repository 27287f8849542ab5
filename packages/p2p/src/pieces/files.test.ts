import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { hash as hashOf } from "node:crypto";
import { once } from "node:events";
import fs, {
  appendFile,
  chmod,
  link,
  mkdtemp,
  open,
  readdir,
  readFile,
  rm,
  stat,
  truncate,
  utimes,
  writeFile,
} from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { pieceRange } from "@sampan/oci/model";
import { pieceStoreConformance, sampleBlob, writePiece } from "./conformance.ts";
import { FileSpace } from "./file-space.ts";
import { openFilePieces } from "./files.ts";
import { pieceRecord } from "./journal.ts";

const { env } = createSimulatedWorld(1);

pieceStoreConformance("files", async (bytesMax) => {
  const directory = await mkdtemp(join(tmpdir(), "sampan-pieces-"));
  const options = { directory: join(directory, "pieces"), bytesMax };
  const stores = [await openFilePieces(env, options)];
  const [store] = stores;
  assert.ok(store !== undefined);
  return {
    store,
    async restart() {
      const next = await openFilePieces(env, options);
      stores.push(next);
      return next;
    },
    async damage(digest, position) {
      const file = await open(join(options.directory, `${digest.replace(":", "-")}.data`), "r+");
      await file.write(Buffer.of(0), 0, 1, position);
      await file.close();
    },
    async dispose() {
      for (const opened of stores) await opened.close();
      await rm(directory, { recursive: true });
    },
  };
});

async function inDirectory(body: (directory: string) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-pieces-"));
  try {
    await body(directory);
  } finally {
    await rm(directory, { recursive: true });
  }
}

test("a process killed during writes loses only the pieces in flight", async () => {
  await inDirectory(async (directory) => {
    const blob = sampleBlob(1, 40 * 1024 * 1024);
    const writer = fileURLToPath(new URL("./testing/piece-writer.js", import.meta.url));
    const args = [writer, directory, String(blob.content.byteLength)];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    const answered: number[] = [];
    let line = "";
    for await (const chunk of child.stdout) {
      line += chunk;
      const lines = line.split("\n");
      line = lines.pop() ?? "";
      answered.push(...lines.map(Number));
      if (answered.length >= 100) child.kill("SIGKILL");
    }
    if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
    assert.equal(child.signalCode, "SIGKILL");

    const store = await openFilePieces(env, { directory, bytesMax: 2 ** 30 });
    const held = await store.find(blob.digest);
    assert.ok(held !== null);
    assert.ok(answered.length < held.have.length, "it was killed before the end");
    for (const piece of answered) assert.ok(held.have.has(piece), `piece ${piece} was answered`);
    for (const piece of held.have) {
      const { start, end } = pieceRange(held.bytes, piece);
      assert.ok(blob.content.subarray(start, end).equals(await held.read(start, end)));
    }
    for (let piece = 0; piece < held.have.length; piece++) await writePiece(held, blob, piece);
    assert.equal(await held.prove(), true);
    await store.close();
  });
});

test("startup deletes blobs with a missing or torn journal and leaves other files", async () => {
  await inDirectory(async (directory) => {
    const options = { directory, bytesMax: 2 ** 30 };
    const store = await openFilePieces(env, options);
    for (const seed of [1, 2]) {
      const blob = sampleBlob(seed);
      await writePiece(await store.open(blob.digest, blob.content.byteLength), blob, 0);
    }
    await store.close();
    const names = (await readdir(directory)).filter((name) => name.endsWith(".notes"));
    await truncate(join(directory, names[0] ?? ""), 10);
    await writeFile(join(directory, "letter.data"), "dear");
    const again = await openFilePieces(env, options);
    assert.equal(again.list().length, 1);
    assert.equal((await readdir(directory)).length, 3);
    await again.close();
  });
});

test("a change is noticed after its time is restored and its link is deleted", async () => {
  await inDirectory(async (directory) => {
    const options = { directory: join(directory, "pieces"), bytesMax: 2 ** 30 };
    const blob = sampleBlob(1);
    const output = join(directory, "output");
    const store = await openFilePieces(env, options);
    const held = await store.open(blob.digest, blob.content.byteLength);
    for (let piece = 0; piece < 5; piece++) await writePiece(held, blob, piece);
    await held.prove();
    // The first call sets the modification time back.
    await held.expose();
    await link(held.file?.path ?? "", output);
    await utimes(output, 1, 1);
    await held.expose();
    const { ctimeMs } = await stat(output);
    await chmod(output, 0o644);
    await writeFile(output, Buffer.alloc(held.bytes));
    await utimes(output, 1, 1);
    // The kernel's file times advance in ticks.
    do await chmod(output, 0o444);
    while ((await stat(output)).ctimeMs === ctimeMs);
    await rm(output);
    await assert.rejects(held.expose(), { code: "corrupt" });
    await store.close();
  });
});

test("the group of an existing cache directory loses its access", async () => {
  await inDirectory(async (directory) => {
    await chmod(directory, 0o750);
    await (await openFilePieces(env, { directory, bytesMax: 2 ** 30 })).close();
    assert.equal((await stat(directory)).mode & 0o777, 0o700);
  });
});

for (const restarts of [false, true]) {
  test(`a change through a hard link is repaired in a copy (restart: ${restarts})`, async () => {
    await inDirectory(async (directory) => {
      const options = { directory: join(directory, "pieces"), bytesMax: 2 ** 30 };
      const blob = sampleBlob(1);
      const output = join(directory, "output");
      let store = await openFilePieces(env, options);
      let held = await store.open(blob.digest, blob.content.byteLength);
      for (let piece = 0; piece < 5; piece++) await writePiece(held, blob, piece);
      await held.prove();
      await held.expose();
      const path = held.file?.path ?? "";
      await link(path, output);
      assert.equal((await stat(output)).mode & 0o777, 0o444);
      assert.ok(blob.content.equals(await held.read(0, held.bytes)));

      const edited = Buffer.from(blob.content).fill(0, 0, 70_000);
      await chmod(output, 0o644);
      await writeFile(output, edited);
      if (restarts) {
        await store.close();
        store = await openFilePieces(env, options);
        held = await store.open(blob.digest, held.bytes);
      }
      await assert.rejects(held.read(0, 1), { code: "corrupt" });
      assert.deepEqual([[...held.have], held.proved], [[2, 3, 4], false]);
      for (const piece of [0, 1]) await writePiece(held, blob, piece);
      assert.equal(await held.prove(), true);
      assert.ok(edited.equals(await readFile(output)));

      await held.expose();
      await chmod(path, 0o644);
      await appendFile(path, "more");
      await held.expose();
      assert.ok(blob.content.equals(await readFile(path)));
      await store.close();
    });
  });
}

/** Caches a blob of five pieces, and then changes the first one through a hard link. */
async function openEdited(directory: string) {
  const blob = sampleBlob(1);
  const store = await openFilePieces(env, { directory, bytesMax: 2 ** 30 });
  const held = await store.open(blob.digest, blob.content.byteLength);
  for (let piece = 0; piece < 5; piece++) await writePiece(held, blob, piece);
  await held.prove();
  await held.expose();
  const output = join(directory, "output");
  await link(held.file?.path ?? "", output);
  await chmod(output, 0o644);
  await writeFile(output, "my edit", { flag: "r+" });
  return { blob, held, output, store };
}

for (const code of ["ENOSPC", "EDQUOT"]) {
  test(`a changed file loses all its pieces if its copy fails with ${code}`, async (t) => {
    t.mock.method(fs, "copyFile", () => Promise.reject(Object.assign(new Error(code), { code })));
    syncBuiltinESMExports();
    t.after(() => {
      t.mock.restoreAll();
      syncBuiltinESMExports();
    });
    await inDirectory(async (directory) => {
      const { blob, held, output, store } = await openEdited(directory);
      await assert.rejects(held.read(0, 1), { code: "corrupt" });
      assert.equal(held.have.count, 0);
      for (let piece = 0; piece < 5; piece++) await writePiece(held, blob, piece);
      assert.equal(await held.prove(), true);
      assert.ok((await readFile(output)).includes("my edit"));
      await store.close();
    });
  });
}

test("a read succeeds if its piece is repaired while the others are checked", async (t) => {
  await inDirectory(async (directory) => {
    const { blob, held, store } = await openEdited(directory);
    const { scan } = FileSpace.prototype;
    async function repairAndScan(this: FileSpace, ...call: Parameters<typeof scan>) {
      if (!held.have.has(0)) await writePiece(held, blob, 0);
      return await scan.apply(this, call);
    }
    t.mock.method(FileSpace.prototype, "scan", repairAndScan);
    assert.ok(blob.content.subarray(0, 100).equals(await held.read(0, 100)));
    await store.close();
  });
});

test("a journal record for a piece out of range is ignored", async () => {
  await inDirectory(async (directory) => {
    const options = { directory, bytesMax: 2 ** 30 };
    const blob = sampleBlob(1);
    const store = await openFilePieces(env, options);
    await writePiece(await store.open(blob.digest, blob.content.byteLength), blob, 0);
    await store.close();
    const notes = (await readdir(directory)).find((name) => name.endsWith(".notes")) ?? "";
    await appendFile(join(directory, notes), pieceRecord(1_000_000, new Uint8Array(32).fill(1)));
    const again = await openFilePieces(env, options);
    assert.deepEqual([...((await again.find(blob.digest))?.have ?? [])], [0]);
    await again.close();
  });
});

test("the digest covers the first writer's piece, which the hasher reads from the file", async (t) => {
  const reads = t.mock.method(FileSpace.prototype, "read").mock;
  await inDirectory(async (directory) => {
    const store = await openFilePieces(env, { directory, bytesMax: 2 ** 30 });
    for (const isSecond of [false, true]) {
      const blob = sampleBlob(isSecond ? 2 : 1);
      const held = await store.open(blob.digest, blob.content.byteLength);
      const wrong = Buffer.alloc(65_536);
      if (isSecond) await held.write(0, wrong, hashOf("sha256", wrong, "buffer"));
      for (let piece = 0; piece < 5; piece++) {
        const content = blob.content.subarray(piece * 65_536, (piece + 1) * 65_536);
        const hash = hashOf("sha256", content, "buffer");
        await held.write(piece, content, hash);
        held.advanceDigest();
      }
      assert.deepEqual([await held.prove(), reads.callCount()], [!isSecond, 0]);
    }
    await store.close();
  });
});
