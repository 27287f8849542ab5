// Estimates from their first bytes whether two layers are versions of each other. Receivers are waiting, so
// unrelated layers must be recognized long before a delta would be made. It takes some tens of milliseconds.

import { constants, gunzipSync } from "node:zlib";

/** How much of the target is compared. The base's sample is twice as long, in case files were removed. */
export const sampleBytes = 512 * 1024;

const unpackedBytesMax = 8 * 1024 * 1024;
/** One position in 256 is an anchor. The content chooses them, so an insertion moves no other. */
const anchorShift = 24;
const gears = Int32Array.from({ length: 256 }, (_, byte) => {
  const mixed = Math.imul(byte + 1, 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b);
});

/** Returns the share of the target's sample that the base's has too, from 0 to 1. */
export function resemblance(base: Uint8Array, target: Uint8Array): number {
  const wanted = fingerprints(unpacked(target));
  // A sample without anchors, such as one of zeros, shows no difference.
  if (wanted.size === 0) return 1;
  return wanted.intersection(fingerprints(unpacked(base))).size / wanted.size;
}

/** Returns the bytes as they are unless they begin a gzip stream. */
function unpacked(start: Uint8Array): Uint8Array {
  const options = { finishFlush: constants.Z_SYNC_FLUSH, maxOutputLength: unpackedBytesMax };
  // Deflate packs about 1,000 to 1 at best, so the shortest attempt always fits.
  for (const length of [start.length, start.length >>> 2, 4_096]) {
    try {
      return gunzipSync(start.subarray(0, length), options);
    } catch (error) {
      if (!(error instanceof RangeError)) break;
    }
  }
  return start;
}

/** Returns a hash of the 32 bytes before each anchor. */
function fingerprints(content: Uint8Array): Set<number> {
  const found = new Set<number>();
  let hash = 0;
  for (let at = 0; at < content.length; at++) {
    hash = ((hash << 1) + (gears[content[at] ?? 0] ?? 0)) | 0;
    if (hash >>> anchorShift === 0) found.add(hash);
  }
  return found;
}
