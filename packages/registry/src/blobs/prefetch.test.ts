import assert from "node:assert/strict";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createPrefetch, prefetchesMax } from "./prefetch.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const MiB = 1024 * 1024;

/** Records each read as `path start-end` in MiB. The file `missing` cannot be opened. */
function begin(bytesMax: number, afterRead: () => void = () => undefined) {
  const stop = new AbortController();
  const seen = { reads: [] as string[], open: 0, nlink: 1 };
  async function open(path: string) {
    if (path === "missing") throw new Error("ENOENT");
    seen.open += 1;
    return {
      async read(_into: Buffer, _offset: number, length: number, position: number) {
        seen.reads.push(`${path} ${position / MiB}-${(position + length) / MiB}`);
        afterRead();
      },
      stat: async () => ({ nlink: seen.nlink }),
      async close() {
        seen.open -= 1;
      },
    };
  }
  const prefetch = createPrefetch(env, { open }, { bytesMax, signal: stop.signal });
  return { prefetch, seen, stop };
}

test("blobs are read one after another, also after one that cannot be opened", async () => {
  const { prefetch, seen } = begin(100 * MiB);
  await Promise.all([
    prefetch("a", MiB, 2.5 * MiB),
    prefetch("missing", 0, MiB),
    prefetch("b", 0, MiB),
  ]);
  assert.deepEqual(seen.reads, ["a 1-2", "a 2-2.5", "b 0-1"]);
  assert.equal(seen.open, 0);
});

test("bytes beyond the limit are skipped until the queue has room again", async () => {
  const { prefetch, seen } = begin(2 * MiB);
  await Promise.all([prefetch("a", 0, MiB), prefetch("b", 0, 9 * MiB), prefetch("c", 0, MiB)]);
  await prefetch("d", 0, 2 * MiB);
  assert.deepEqual(seen.reads, ["a 0-1", "b 0-1", "d 0-1", "d 1-2"]);
});

test("blobs beyond the length of the queue are skipped", async () => {
  const { prefetch, seen } = begin(MiB);
  await Promise.all(Array.from({ length: prefetchesMax + 1 }, () => prefetch("a", 0, 1)));
  assert.equal(seen.reads.length, prefetchesMax);
});

test("a shutdown ends the prefetch after the read in progress", async () => {
  const { prefetch, seen, stop } = begin(100 * MiB, () => stop.abort());
  await Promise.all([prefetch("a", 0, 9 * MiB), prefetch("b", 0, MiB)]);
  assert.deepEqual(seen.reads, ["a 0-1"]);
  assert.equal(seen.open, 0);
});

test("a deleted blob is not read any further", async () => {
  const { prefetch, seen } = begin(100 * MiB, () => {
    seen.nlink = 0;
  });
  await prefetch("a", 0, 9 * MiB);
  assert.deepEqual(seen.reads, ["a 0-1"]);
  assert.equal(seen.open, 0);
});
