import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest, pieceCount } from "@sampan/oci/model";
import { PieceSet } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import { HashQueue } from "./hash-queue.ts";

test("once the swarm is left nothing more is hashed", async () => {
  const { env } = createSimulatedWorld(1);
  const content = Buffer.alloc(1024 * 1024);
  let reads = 0;
  const held: HeldBlob = {
    digest: computeDigest(content),
    bytes: content.length,
    have: PieceSet.full(pieceCount(content.length)),
    proved: true,
    read: async (start, end) => {
      reads += 1;
      return content.subarray(start, end);
    },
    hash: () => null,
    write: async () => undefined,
    prove: async () => true,
    release: () => undefined,
    forget: () => undefined,
  };
  const found: number[] = [];
  const hashes = new HashQueue(env, held, (piece) => {
    found.push(piece);
    if (piece === 2) hashes.stop();
  });
  await Promise.all([0, 1, 2, 3, 4, 5].map((piece) => hashes.want(piece)));
  assert.deepEqual([found, reads], [[0, 1, 2], 3]);
});
