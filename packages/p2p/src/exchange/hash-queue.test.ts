import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { HashQueue } from "./hash-queue.ts";

test("once the swarm is left nothing more is hashed", async () => {
  const { env } = createSimulatedWorld(1);
  const content = Buffer.alloc(1024 * 1024);
  let reads = 0;
  const held = {
    digest: computeDigest(content),
    bytes: content.length,
    read: async (start: number, end: number) => {
      reads += 1;
      return content.subarray(start, end);
    },
    write: async () => undefined,
  };
  const found: number[] = [];
  const hashes = new HashQueue(env, held, (piece) => {
    found.push(piece);
    if (piece === 2) hashes.stop();
  });
  await Promise.all([0, 1, 2, 3, 4, 5].map((piece) => hashes.want(piece)));
  assert.deepEqual([found, reads], [[0, 1, 2], 3]);
});
