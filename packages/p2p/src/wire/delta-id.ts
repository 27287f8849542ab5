// The name of a delta's swarm and cache entry. It is a file's ID, so nodes share and store a delta as they do
// a file. It contains the start of both digests, so a node finds the deltas of a blob without any records.
//
//   file:  de17a000 · 16 digits of the base · 16 digits of the target · 24 digits of a keyed hash

import type { Digest } from "@sampan/oci/model";

const prefix = "file:de17a000";
const digits = 16;

const startOf = (digest: Digest): string => digest.slice(digest.indexOf(":") + 1).slice(0, digits);

/** `keyedHash` must cover both digests in full. */
export function formatDeltaId(base: Digest, target: Digest, keyedHash: Uint8Array): Digest {
  const rest = Buffer.from(keyedHash.subarray(0, 12)).toString("hex");
  return `${prefix}${startOf(base)}${startOf(target)}${rest}` as Digest;
}

export function isDeltaId(id: Digest): boolean {
  return id.startsWith(prefix);
}

/** Returns true if `id` names a delta from or to the blob. */
export function isDeltaOf(id: Digest, blob: Digest): boolean {
  const has = (offset: number): boolean => id.startsWith(startOf(blob), prefix.length + offset);
  return isDeltaId(id) && !isDeltaId(blob) && (has(0) || has(digits));
}
