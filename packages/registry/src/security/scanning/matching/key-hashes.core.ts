// A compact set of advisory lookup keys: four bytes per key, as base64. A collision only makes a
// re-match do work that changes nothing. The hash function is part of the stored format.

/** 32-bit FNV-1a over UTF-16 code units. */
export function hashKey(key: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < key.length; index += 1) {
    hash = Math.imul(hash ^ key.charCodeAt(index), 0x01000193);
  }
  return hash | 0;
}

export function encodeKeyHashes(keys: Iterable<string>): string {
  const hashes = Int32Array.from(new Set(Array.from(keys, hashKey))).sort();
  const bytes = Buffer.alloc(4 * hashes.length);
  for (const [index, hash] of hashes.entries()) bytes.writeInt32BE(hash, 4 * index);
  return bytes.toString("base64");
}

export function decodeKeyHashes(encoded: string): number[] {
  const bytes = Buffer.from(encoded, "base64");
  const hashes: number[] = [];
  for (let offset = 0; offset < bytes.length; offset += 4) hashes.push(bytes.readInt32BE(offset));
  return hashes;
}
