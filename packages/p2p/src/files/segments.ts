// A file or layer that does not fit in a cache is shared in segments, each of which is a swarm of
// its own. There are few sizes, so that nodes with similar caches use the same segments. Pure.

import type { ByteRange } from "@sampan/oci/model";

const MiB = 1024 * 1024;

export const segmentBytesMin = 16 * MiB;
/** Largest first, and each a multiple of the next. They are part of the protocol. */
export const segmentSizes: readonly number[] = [1024 * MiB, 128 * MiB, segmentBytesMin];
/** The smallest segments may exceed a cache's capacity by this much if all of it is in use. */
export const overdraftBytes = 4 * segmentBytesMin;

/** Returns the largest segment size of which four fit in the space, or else the smallest. */
export function segmentSizeFor(spaceBytes: number): number {
  return segmentSizes.find((size) => 4 * size <= spaceBytes) ?? segmentBytesMin;
}

export function segmentAt(offset: number, size: number, fileBytes: number): ByteRange {
  const start = offset - (offset % size);
  return { start, end: Math.min(start + size, fileBytes) };
}
