// Predicts from the first bytes of two blobs whether their delta is worth waiting for. It takes milliseconds,
// whereas the codec must read most of two unrelated blobs to find that they share nothing.

import { constants, gunzipSync } from "node:zlib";

/** The base's sample is longer, because the target may lack some of its first files. */
export const sampleBytes = { base: 512 * 1024, target: 256 * 1024 } as const;
const unpackedBytesMax = 8 * 1024 * 1024;
const windows = 48;
const windowBytes = 64;
/** A window with fewer byte values is padding, which any two archives share. */
const distinctMin = 12;
const sharedShareMin = 0.25;

export function looksRelated(baseSample: Buffer, targetSample: Buffer): boolean {
  const [base, target] = [unpacked(baseSample), unpacked(targetSample)];
  const tried = Array.from({ length: windows }, (_, index) => {
    const start = Math.floor((index * target.length) / windows);
    return target.subarray(start, start + windowBytes);
  }).filter((window) => new Set(window).size >= distinctMin);
  return tried.filter((window) => base.includes(window)).length >= tried.length * sharedShareMin;
}

/** Returns the sample itself if it is not gzip, or if it unpacks to too much. */
function unpacked(sample: Buffer): Buffer {
  try {
    const options = { finishFlush: constants.Z_SYNC_FLUSH, maxOutputLength: unpackedBytesMax };
    return gunzipSync(sample, options);
  } catch {
    return sample;
  }
}
