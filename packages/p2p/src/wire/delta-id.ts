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

/** Returns the first digits of both digests, or null if `id` is not a delta's. */
export function parseDeltaId(
  id: Digest,
): { readonly base: string; readonly target: string } | null {
  if (!isDeltaId(id)) return null;
  const at = (offset: number): string => id.slice(prefix.length + offset).slice(0, digits);
  return { base: at(0), target: at(digits) };
}

/** Returns true if `id` names a delta from or to the blob. */
export function isDeltaOf(id: Digest, blob: Digest): boolean {
  return id !== blob && isOrDeltaOf([blob])(id);
}

/** Returns a test for the blobs themselves, and for the deltas from or to any of them. */
export function isOrDeltaOf(blobs: readonly Digest[]): (id: Digest) => boolean {
  const ids = new Set(blobs);
  const starts = new Set(blobs.filter((blob) => !isDeltaId(blob)).map(startOf));
  return (id) => ids.has(id) || Object.values(parseDeltaId(id) ?? {}).some((it) => starts.has(it));
}
