import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { type Clock, err, ok } from "@sampan/env";
import { fileAt, statOf } from "../../files/conformance.ts";
import { refusal } from "../../files/file-request.ts";
import type { FileSource } from "../../files/index.ts";
import { formatFileId } from "../../wire/file-id.ts";
import { MiB } from "../testing/parts.ts";
import { play, type VirtualAgent } from "../testing/virtual-cluster.ts";

const url = "https://files.example/model.bin";
const { signal } = new AbortController();
/** Four segments, in caches that hold two. */
const content = randomBytes(48 * MiB + 17);
const small = 32 * MiB;

interface Reading {
  readonly url?: string;
  readonly start?: number;
  readonly end?: number;
  readonly onChunk?: (at: number) => unknown;
}

/** Checks the bytes, and returns where they came from. */
async function download({ agent }: VirtualAgent, reading: Reading = {}) {
  const { start = 0, end = content.length } = reading;
  const file = fileAt(reading.url ?? url);
  const counts = { cache: 0, peer: 0, supernode: 0, source: 0 };
  const info = await statOf(agent.filesFromSwarm, file);
  const read = await agent.filesFromSwarm.read(file, info, { start, end }, signal, counts);
  assert.ok(read.ok);
  let at = start;
  for await (const chunk of read.value) {
    assert.ok(content.subarray(at, at + chunk.length).equals(chunk), `wrong bytes at ${at}`);
    await reading.onChunk?.(at);
    at += chunk.length;
  }
  assert.deepEqual([at, counts.cache + counts.peer + counts.supernode], [end, end - start]);
  return counts;
}

/** Makes the origin slow, and lets it refuse new requests after five seconds. */
function expire(files: FileSource, clock: Clock, chunkMs: number): void {
  const { read, stat } = files;
  const until = clock.monotonic() + 5_000;
  const expired = () => (clock.monotonic() > until ? err(refusal(403, "expired")) : null);
  async function* paced(chunks: AsyncIterable<Uint8Array>) {
    for await (const chunk of chunks) yield clock.sleep(chunkMs).then(() => chunk);
  }
  files.stat = async (...given) => expired() ?? (await stat(...given));
  files.read = async (...given) => {
    const opened = expired() ?? (await read(...given));
    return opened.ok ? ok(paced(opened.value)) : opened;
  };
}

test("agents with unequal caches cost the origin one copy, and count where it came from", async () => {
  await play(async (cluster) => {
    cluster.files.put(url, content);
    cluster.supernode();
    const [a, b] = [cluster.agent("a", undefined, small), cluster.agent("b", undefined, small)];
    const roomy = cluster.agent("c");
    const [ofA, ofB] = await Promise.all([download(a), download(b), download(roomy)]);
    assert.equal(cluster.files.counts.bytes, content.length);
    assert.ok(ofA.peer + ofB.peer > 0);
    assert.deepEqual(ofA, { ...a.agent.received(), cache: 0 });
    assert.equal((await download(roomy, { start: 5, end: 105 })).cache, 100);
  });
});

test("the supernode's window waits for a reader that is late and pauses", async () => {
  await play(async (cluster, clock) => {
    cluster.files.put(url, content, { ranges: false });
    cluster.supernode("supernode", [], undefined, small);
    const [a, b] = [cluster.agent("a", undefined, small), cluster.agent("b", undefined, small)];
    const onChunk = (at: number) => at === 0 && clock.sleep(5_000);
    await Promise.all([download(a), clock.sleep(2_000).then(() => download(b, { onChunk }))]);
    assert.deepEqual([cluster.files.counts.reads, cluster.files.counts.bytes], [1, content.length]);
  });
});

test("a reader that stops does not stop another, and finishes later", async () => {
  await play(async (cluster, clock) => {
    cluster.files.put(url, content);
    cluster.supernode("supernode", [], undefined, small);
    const other = download(cluster.agent("a", undefined, small));
    const onChunk = (at: number) => at === 0 && other.then(() => clock.sleep(200_000));
    await download(cluster.agent("b", undefined, small), { onChunk });
  });
});

test("a range across two segments is read through a cache that is all in use", async () => {
  await play(async (cluster) => {
    cluster.files.put(url, content);
    cluster.supernode("supernode", [], undefined, small);
    const node = cluster.agent("a", undefined, small);
    await node.pieces.open(formatFileId(new Uint8Array(32)), small);
    await download(node, { start: 48 * MiB - 5, end: 48 * MiB + 5 });
    assert.ok(cluster.files.counts.bytes < content.length / 2);
  });
});

for (const [name, end, chunkMs] of [
  ["a whole file", 2 * MiB, 8_000],
  ["a file in segments", content.length, 300],
] as const) {
  test(`${name} finishes after its URL has expired, and a new download is refused`, async () => {
    await play(async (cluster, clock) => {
      cluster.files.put(url, content.subarray(0, end));
      expire(cluster.files, clock, chunkMs);
      cluster.supernode("supernode", [], undefined, small);
      const node = cluster.agent("a", undefined, small);
      const file = fileAt(`${url}?signature=1`);
      const info = await statOf(node.agent.files, file);
      await download(node, { url: file.url, end });
      const again = await node.agent.files.read(file, info, { start: 0, end }, signal);
      assert.equal(again.ok || again.error.status, 403);
    });
  });
}

test("a file that changes between two segments is not mixed", async () => {
  await play(async (cluster) => {
    cluster.files.put(url, content);
    cluster.supernode("supernode", [], undefined, small);
    const onChunk = (at: number) =>
      at === 0 && cluster.files.put(url, Buffer.alloc(content.length));
    await assert.rejects(download(cluster.agent("a"), { onChunk }), { code: "changed" });
  });
});

test("a download in segments continues after the supernode restarts", async () => {
  await play(async (cluster, clock) => {
    cluster.files.put(url, content);
    const first = cluster.supernode("supernode", [], undefined, small);
    const onChunk = async (at: number): Promise<void> => {
      if (at > 0) return;
      await first.stop();
      cluster.supernode("supernode", [], undefined, small);
      await clock.sleep(2_000);
    };
    await download(cluster.agent("a", undefined, small), { onChunk });
  });
});

test("a layer that is larger than the agent's cache comes through the swarm", async () => {
  await play(async (cluster) => {
    const layer = content.subarray(0, small + 1);
    const digest = cluster.source.putBlob("library/app", layer);
    cluster.supernode();
    const node = cluster.agent("a", undefined, small);
    assert.ok((await node.get(digest)).body.equals(layer));
    assert.equal(node.agent.received().supernode, layer.length);
  });
});

test("agents without any room get small and large layers for one copy", async () => {
  await play(async (cluster) => {
    const layers = [content.subarray(0, MiB), content.subarray(0, 17 * MiB)];
    const digests = layers.map((layer) => cluster.source.putBlob("library/app", layer));
    cluster.supernode();
    for (const node of ["a", "b"].map((name) => cluster.agent(name, undefined, 0))) {
      const got = await Promise.all(digests.map((digest) => node.get(digest)));
      assert.ok(layers.every((layer, index) => got[index]?.body.equals(layer)));
    }
    assert.equal(cluster.source.sentBytes, 18 * MiB);
  });
});
