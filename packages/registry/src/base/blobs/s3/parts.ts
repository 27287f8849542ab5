// The sizes of the parts of a multipart upload. S3 allows 10,000 parts, each of at least 5 MiB except
// the last. Cloudflare R2 also requires all parts except the last to have the same size. The length of
// an upload is not known in advance, and each part is buffered (part-buffer.ts).
//
// By default the first 8,000 parts (39 GiB) have 5 MiB, which every service accepts. Later parts are
// larger, so that a blob can reach 546 GiB. With a configured size all parts are equal.

const MiB = 1024 * 1024;

/** S3 rejects smaller parts, except the last (EntityTooSmall). */
export const partBytesMin = 5 * MiB;
/** S3 numbers parts from 1 to 10,000. */
export const partsMax = 10_000;
/** Bytes of one upload in flight at once. One part may be in flight whatever its size. */
const bytesInFlightMax = 20 * MiB;

export interface PartSizing {
  /** The `s3PartSize` setting, or null for the default. */
  readonly configuredBytes: number | null;
  /** The size of part 1, if it was sent. It overrides a setting that has changed since. */
  readonly firstBytes: number | null;
}

/** Returns the size of the part with this number, counted from 1. */
export function partBytes(number: number, { configuredBytes, firstBytes }: PartSizing): number {
  const equalBytes = firstBytes ?? configuredBytes ?? partBytesMin;
  if (configuredBytes !== null || number <= 8_000) return equalBytes;
  return Math.max(equalBytes, number <= 8_500 ? 80 * MiB : 320 * MiB);
}

/** Returns how many parts of this size one upload may have in flight. */
export function partsInFlightMax(bytes: number): number {
  return Math.max(1, Math.floor(bytesInFlightMax / bytes));
}
