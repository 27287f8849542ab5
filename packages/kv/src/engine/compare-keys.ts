// hot path
// The order of keys in memory.

/** As `Buffer.compare` in its sign. Keys are short: the call into Node costs more than this loop. */
export function compareKeys(one: Uint8Array, other: Uint8Array): number {
  const shared = Math.min(one.length, other.length);
  for (let at = 0; at < shared; at++) {
    const difference = (one[at] ?? 0) - (other[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return one.length - other.length;
}
