// Where a region may split in a cluster with both kinds of keys. Transactional clients cannot use a
// region whose boundary they cannot decode.

import {
  checkKey,
  decodeRegionKey,
  encodedEnd,
  encodeRegionKey,
  type Region,
} from "../../core/index.ts";

/** Replaces each unencoded key with an encoded one nearby, or drops it if that is outside the region. */
export function mixedBoundaries(region: Region, keys: readonly Uint8Array[]): Uint8Array[] {
  // Only raw clients can use such a region, and raw keys with a long common prefix have no encoded
  // key between them.
  const isRawOnly = !isEncoded(region.startKey) || !isEncoded(region.endKey);
  return keys.flatMap((key) => {
    if (isEncoded(key)) return [key];
    const withoutVersion = key.subarray(0, encodedEnd(key, 0) ?? key.length);
    const rawKey = isRawOnly ? key : encodeRegionKey("memcomparable", key);
    const moved = isEncoded(withoutVersion) ? withoutVersion : rawKey;
    return checkKey(region, moved) === null ? [moved] : [];
  });
}

function isEncoded(key: Uint8Array | null): boolean {
  return key === null || key.length === 0 || decodeRegionKey("memcomparable", key).ok;
}
