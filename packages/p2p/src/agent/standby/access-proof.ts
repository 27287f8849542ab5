// Proof of access without a ticket: the requester hashes ranges that the holder of a layer has chosen.
// It can get them only from a registry that has the layer and lets it read.

import { createHash } from "node:crypto";
import type { ByteRange } from "@sampan/oci/model";
import type { NodeId } from "../../wire/messages.ts";

const samples = 8;
const sampleBytes = 1024;

export interface Challenge {
  readonly seed: Uint8Array;
  /** The size of the layer. */
  readonly bytes: number;
  /** The proof covers both nodes, so a third cannot pass on a challenge and use the response. */
  readonly requester: NodeId;
  readonly holder: NodeId;
}

export async function computeProof(
  challenge: Challenge,
  read: (range: ByteRange) => Promise<Uint8Array>,
): Promise<Buffer> {
  const { requester, holder, seed } = challenge;
  const hash = createHash("sha256").update(`sampan access 1\0${requester}${holder}`).update(seed);
  for (const part of await Promise.all(rangesOf(challenge).map(read))) hash.update(part);
  return hash.digest();
}

/** Returns a range from each eighth of the layer, and its end, where gzip has a checksum of all content. */
function rangesOf({ bytes, seed }: Challenge): ByteRange[] {
  const last = Math.max(bytes - sampleBytes, 0);
  const draws = createHash("sha256").update(seed).digest();
  const starts = Array.from({ length: samples }, (_, index) =>
    Math.floor(((index + draws.readUInt32BE(4 * index) / 2 ** 32) * last) / samples),
  );
  return [...starts, last].map((start) => ({ start, end: Math.min(start + sampleBytes, bytes) }));
}
