// hot path
// Maps keys to the slots of fixed-size tables, in which many keys share a slot.

/** A power of two. Few writes happen during one transaction, so collisions are rare. */
export const slotCount = 65_536;

/** Returns the FNV-1a hash of the bytes before `end`, folded. */
export function slotOf(bytes: Uint8Array, end: number = bytes.length): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < end; at++) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x01000193);
  return (hash ^ (hash >>> 16)) & (slotCount - 1);
}
