// The worker thread of a conversion: its results, its pace and its end.

import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import test from "node:test";
import { computeDigest } from "../model/index.ts";
import { seededRandom, tarArchive } from "../testing/index.ts";
import { convertLayer } from "./convert-layer.ts";
import { readEstargz } from "./testing/read-estargz.ts";

const noise = Buffer.from(seededRandom(1).bytes(256 * 1024));
const tar = tarArchive(
  Array.from({ length: 24 }, (_, index) => ({ type: "file", path: `${index}`, bytes: noise })),
);
const layerOf = (bytes: Uint8Array) => {
  const digest = computeDigest(bytes);
  return { digest, diffId: digest, size: bytes.length };
};
const layer = layerOf(tar);
const discard = async (bytes: AsyncIterable<Uint8Array>): Promise<void> =>
  void (await buffer(bytes));

test("a layer is converted as fast as it is stored, and leaves no file", async (context) => {
  const temporaryDirectory = await mkdtemp(join(tmpdir(), "convert-"));
  context.after(() => rm(temporaryDirectory, { recursive: true }));
  let readBytes = 0;
  async function* source(): AsyncGenerator<Uint8Array> {
    for (; readBytes < tar.length; readBytes += 65_536)
      yield tar.subarray(readBytes, readBytes + 65_536);
  }
  const stored: Uint8Array[] = [];
  const store = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
    let storedBytes = 0;
    for await (const chunk of chunks) {
      assert.deepEqual(await readdir(temporaryDirectory), []);
      assert.ok(readBytes - storedBytes < 3 << 20, "the worker reads too far ahead");
      storedBytes += chunk.length;
      stored.push(chunk);
    }
  };
  const result = await convertLayer(
    layer,
    { source: source(), store },
    { temporaryDirectory, level: 1 },
  );
  assert(result.ok && result.value.type === "converted");
  const blob = Buffer.concat(stored);
  assert.equal(result.value.digest, computeDigest(blob));
  assert.deepEqual(readEstargz(blob).contents.get("23"), noise);
});

test("an invalid layer is a result, and wrong bytes are an I/O error", async () => {
  const streams = (bytes: Uint8Array) => ({ source: Readable.from([bytes]), store: discard });
  const cut = tar.subarray(0, 2000);
  assert.deepEqual(await convertLayer(layerOf(cut), streams(cut)), {
    ok: false,
    error: "the layer is truncated or damaged: unexpected end of file",
  });
  await assert.rejects(convertLayer(layer, streams(tarArchive([]))), { code: "corrupt" });
});

test("a failing stream or an abort ends the conversion and closes the source", async () => {
  const error = new Error("failed");
  const broken = new PassThrough().destroy(error);
  await assert.rejects(convertLayer(layer, { source: broken, store: discard }), error);

  const unread = new PassThrough();
  const refuse = (): Promise<void> => Promise.reject(error);
  await assert.rejects(convertLayer(layer, { source: unread, store: refuse }), error);
  assert.ok(unread.destroyed);

  const stop = new AbortController();
  const stalled = new Readable({ read: () => stop.abort(error) });
  const streams = { source: stalled, store: discard };
  await assert.rejects(convertLayer(layer, streams, { signal: stop.signal }), error);
  assert.ok(stalled.destroyed);
});
