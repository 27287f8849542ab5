// Every hasher must agree with node:crypto and node:zlib, on buffers and on files.

import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { type FileHandle, mkdtemp, open, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { computeDigest, createPieceHasher } from "@sampan/oci/model";
import { crc32Checksum } from "../pieces/piece-checksum.ts";
import { transferAddon } from "../transfer/addon.ts";
import { inlineHasher } from "./hasher.ts";
import { ListHasher } from "./list-hasher.ts";
import { createThreadHasher, type HashingAddon } from "./thread-hasher.ts";

const content = randomBytes(2_500_001);
const addon = transferAddon<HashingAddon>();
const needsAddon = { skip: addon === null && "needs the transfer addon" };

async function openContent(context: TestContext, flags: "r" | "a"): Promise<FileHandle> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-hasher-"));
  await writeFile(join(directory, "blob"), content);
  const file = await open(join(directory, "blob"), flags);
  context.after(() => file.close().then(() => rm(directory, { recursive: true })));
  return file;
}

for (const [name, hasher, options] of [
  ["the inline hasher", inlineHasher, {}],
  ["the hasher without the addon", createThreadHasher(null), {}],
  ["the native hasher", createThreadHasher(addon), needsAddon],
] as const) {
  test(
    `${name} computes the checksum of each piece, and reads zeros past the end of a file`,
    options,
    async (context) => {
      const file = await openContent(context, "r");
      const padded = Buffer.from(new SharedArrayBuffer(2_700_000));
      padded.set(content);
      const size = 196_608;
      for (const end of [7, 8, 7 + size, content.length, padded.length]) {
        const run = padded.subarray(7, end);
        const pieces = Array.from({ length: Math.ceil(run.length / size) }, (_, at) =>
          run.subarray(at * size, (at + 1) * size),
        );
        const hashes = Buffer.concat(pieces.map((piece) => hash("sha256", piece, "buffer")));
        for (const payload of [run, { file, start: 7, end }]) {
          assert.deepEqual(await hasher.checksums(payload, size, "sha256"), hashes);
          assert.deepEqual(
            await hasher.checksums(payload, size, "crc32"),
            Buffer.concat(pieces.map(crc32Checksum)),
          );
        }
      }
    },
  );

  test(`${name} continues a digest after a failed read`, options, async (context) => {
    const rest = { start: 1_001, end: content.length };
    for (const algorithm of ["sha256", "sha512"] as const) {
      const digester = hasher.digester(algorithm);
      await digester.update(content.subarray(0, rest.start));
      await assert.rejects(
        digester.update({ ...rest, file: await openContent(context, "a") }),
        /EBADF/,
      );
      await digester.update({ ...rest, file: await openContent(context, "r") });
      assert.equal(digester.finish(), computeDigest(content, algorithm));
    }
  });

  test(`${name} gives a stream a list only if it has the digest`, options, async () => {
    const expected = createPieceHasher(content.length);
    expected.update(content);
    for (const stream of [content, content.subarray(1), Buffer.alloc(content.length)]) {
      const list = new ListHasher({
        hasher,
        bytes: content.length,
        digest: computeDigest(content),
      });
      for (let at = 0; at < stream.length; at += 70_001)
        await list.update(stream.subarray(at, at + 70_001));
      assert.deepEqual(list.finish(), stream === content ? Buffer.from(expected.finish()) : null);
    }
  });
}

test(
  "the addon refuses calls that would overrun a buffer or share a digest",
  needsAddon,
  async () => {
    assert.ok(addon !== null);
    const checksums = Buffer.alloc(32);
    assert.throws(() => addon.markPieces(checksums, 0, 33, checksums, 64, 0), /invalid/);
    assert.throws(() => addon.markPieces(content, 2, 1, checksums, 64, 0), /invalid/);
    assert.throws(() => addon.markPieces(content, 0, 1, checksums, 0, 0), /invalid/);
    assert.throws(() => addon.markPieces(-1, 0, 1, checksums, 64, 0), /invalid/);
    assert.throws(() => addon.markPieces(content, 0, 65, checksums, 64, 0), /do not fit/);
    assert.throws(() => addon.finishDigest({}), /invalid/);
    const digest = addon.startDigest(256);
    const running = addon.updateDigest(content, 0, 1, digest);
    assert.throws(() => addon.finishDigest(digest), /invalid/);
    await running;
    addon.finishDigest(digest);
    assert.throws(() => addon.updateDigest(content, 0, 1, digest), /invalid/);
  },
);
