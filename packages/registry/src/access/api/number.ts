// Derives numeric ids for resources that have only a name. Hot path: a page of artifacts needs a
// hundred ids, so the hash is not cryptographic.

/** Odd multipliers from MurmurHash2 and FNV-1a. */
const mixerHigh = 0x5bd1e995;
const mixerLow = 0x01000193;

/**
 * Returns a stable id for a name, where Harbor would have a database id. Collisions are unlikely.
 * It has 52 bits, which every client can represent.
 */
export function numberOf(name: string): number {
  let high = name.length;
  let low = 0x811c9dc5;
  for (let index = 0; index < name.length; index += 1) {
    const code = name.charCodeAt(index);
    high = Math.imul(high ^ code, mixerHigh);
    high ^= high >>> 15;
    low = Math.imul(low ^ code, mixerLow);
  }
  low = Math.imul(low ^ (low >>> 16), mixerHigh);
  return (high >>> 12) * 2 ** 32 + ((low ^ (low >>> 13)) >>> 0);
}
