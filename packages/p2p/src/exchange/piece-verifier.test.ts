import assert from "node:assert/strict";
import { test } from "node:test";
import { computeDigest, pieceBytesMax } from "@sampan/oci/model";
import { PieceSet } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import { PieceVerifier } from "./piece-verifier.ts";
import { hashBytes } from "./signed-hashes.ts";
import { createKeys } from "./testing/keys.ts";

test("a supernode signs the fewest batches, whichever pieces are asked for first", () => {
  const have = new PieceSet(2_100);
  for (let piece = 0; piece < have.length; piece++) if (piece !== 2_060) have.add(piece);
  const hash = new Uint8Array(hashBytes);
  const held: Partial<HeldBlob> = {
    have,
    digest: computeDigest(hash),
    bytes: have.length * pieceBytesMax,
    hash: () => hash,
  };
  const verifier = new PieceVerifier(held as HeldBlob, true, createKeys());
  for (const piece of [1_500, 2_099, 2_060, 700, ...have]) verifier.batch(piece);
  const batches = verifier.batches.map(
    ({ first, hashes }) => `${first}+${hashes.length / hashBytes}`,
  );
  assert.deepEqual(batches, ["1024+1024", "2061+39", "0+1024", "2048+12"]);
});
