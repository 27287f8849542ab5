// Range reads through an agent, from a registry that needs ten seconds for the blob.

import { equal, ok } from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import type { Clock } from "@sampan/env";
import { computeDigest, pieceBytes, pieceCount } from "@sampan/oci/model";
import { chunkBytes } from "../../source/memory-source.ts";
import { MiB } from "../testing/parts.ts";
import { play, type VirtualAgent, type VirtualCluster } from "../testing/virtual-cluster.ts";

const size = 8 * MiB;
const content = Buffer.alloc(size, createHash("sha512").update("blob").digest().subarray(0, 61));
const digest = computeDigest(content);
const piece = pieceBytes(size);
const tail = size - 4096;

function slowRegistry({ source }: VirtualCluster, clock: Clock): void {
  source.putBlob("library/app", content);
  const { read } = source;
  async function* slowly(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      await clock.sleep((chunk.length / size) * 10_000);
      yield chunk;
    }
  }
  source.read = async (...args) => {
    const given = await read(...args);
    return given.ok ? { ...given, value: slowly(given.value) } : given;
  };
}

/** Reads a range and checks its content. Without `end`, the range is open-ended. */
async function read(agent: VirtualAgent, start: number, end?: number): Promise<void> {
  const range = `bytes=${start}-${end === undefined ? "" : end - 1}`;
  const { body } = await agent.get(digest, { headers: { range } });
  ok(body.equals(content.subarray(start, end)), `wrong content for ${range}`);
}

function downloadOf({ agent }: VirtualAgent) {
  const [download] = agent.downloads();
  ok(download !== undefined);
  return download;
}

/** An interrupted read may have taken part of one chunk too many. */
function assertOneCopy({ source }: VirtualCluster, interruptions: number): void {
  const extra = source.sentBytes - size;
  ok(extra >= 0 && extra <= interruptions * chunkBytes, `${extra} bytes more than one copy`);
}

test("small ranges of a cold blob are read first, and only their pieces reach the node", async () => {
  await play(async (cluster, clock) => {
    slowRegistry(cluster, clock);
    cluster.source.hasPieceHashes = true;
    cluster.supernode();
    const agent = cluster.agent("a");
    await read(agent, tail, size);
    await read(agent, 6 * MiB - 10, 6 * MiB + 10);
    ok(cluster.source.sentBytes < MiB, `the registry sent ${cluster.source.sentBytes} bytes`);
    await clock.sleep(8_000);
    await read(agent, 0, 100);
    await clock.sleep(5_000);
    equal(downloadOf(agent).receivedBytes, 4 * piece);
    equal(downloadOf(agent).membership.traffic.source, 0);
    equal(cluster.source.sentBytes, 4 * piece);

    ok((await agent.get(digest)).body.equals(content));
    equal(await downloadOf(agent).membership.complete, true);
    equal(downloadOf(agent).receivedBytes, size);
    assertOneCopy(cluster, 2);
  });
});

test("parallel open-ended ranges become one download and one copy from the registry", async () => {
  await play(async (cluster, clock) => {
    slowRegistry(cluster, clock);
    cluster.supernode();
    const agent = cluster.agent("a");
    await Promise.all([0, 3 * MiB, tail].map((start) => read(agent, start)));
    equal(await downloadOf(agent).membership.complete, true);
    assertOneCopy(cluster, 1);
  });
});

test("a resumed pull gets its range first, and the node then gets the whole blob", async () => {
  await play(async (cluster, clock) => {
    slowRegistry(cluster, clock);
    cluster.supernode();
    const agent = cluster.agent("a");
    await read(agent, 7 * MiB);
    ok(cluster.source.sentBytes < 4 * MiB, `the registry sent ${cluster.source.sentBytes} bytes`);
    equal(await downloadOf(agent).membership.complete, true);
    assertOneCopy(cluster, 2);
    ok(
      cluster.source.asked.includes(`read ${piece}-${7 * MiB}`),
      "the main read must end at the range",
    );
  });
});

test("ranges cost their pieces until they add up to over three quarters of the blob", async () => {
  await play(async (cluster) => {
    cluster.source.putBlob("library/app", content);
    cluster.supernode();
    const agent = cluster.agent("a");
    await read(agent, 0, 6 * MiB);
    equal(downloadOf(agent).membership.held.have.count, pieceCount(size) * 0.75);
    await read(agent, tail, size);
    equal(await downloadOf(agent).membership.complete, true);
  });
});

test("a cached piece that no signed hash confirms is not served", async () => {
  await play(async (cluster, clock) => {
    slowRegistry(cluster, clock);
    cluster.supernode();
    const agent = cluster.agent("a");
    const held = await agent.pieces.open(digest, size);
    const wrong = Buffer.alloc(piece, 1);
    await held.write(pieceCount(size) - 1, wrong, createHash("sha256").update(wrong).digest());
    held.release();
    await read(agent, tail, size);
  });
});

test("a registry without ranges is still read only once", async () => {
  await play(async (cluster, clock) => {
    slowRegistry(cluster, clock);
    cluster.source.find = async () => ({ ok: true, value: { bytes: size, ranges: false } });
    cluster.supernode();
    await read(cluster.agent("a"), tail, size);
    equal(cluster.source.asked.join(), `read 0-${size}`);
  });
});

test("a range read continues from the registry if the supernode stops", async () => {
  await play(async (cluster, clock) => {
    slowRegistry(cluster, clock);
    const supernode = cluster.supernode();
    const agent = cluster.agent("a");
    await read(agent, tail, size);
    await clock.sleep(15_000);
    await supernode.stop();
    await read(agent, 5 * MiB, 5 * MiB + 100);
    equal(downloadOf(agent).receivedBytes, 2 * piece);
  });
});
