// Packs byte strings into one buffer (see native/packed.h), so that keys and values cross to and
// from the addon without an object each.

const lengthBytes = 4;
/** The length that marks a missing value. */
const none = 0xffff_ffff;

const aligned = (bytes: number) => (bytes + 3) & ~3;

export function packedBytes(items: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const item of items) bytes += lengthBytes + aligned(item.length);
  return bytes;
}

/** `packed` must have at least `packedBytes(items)` bytes from `start` on. */
export function packInto(packed: Buffer, items: readonly Uint8Array[], start = 0): void {
  let offset = start;
  for (const item of items) {
    packed.writeUInt32LE(item.length, offset);
    packed.set(item, offset + lengthBytes);
    offset += lengthBytes + aligned(item.length);
  }
}

/** Returns the items as views of `packed`. */
export function unpack(packed: Buffer): (Buffer | null)[] {
  const items: (Buffer | null)[] = [];
  let offset = 0;
  while (offset < packed.length) {
    const length = packed.readUInt32LE(offset);
    offset += lengthBytes;
    if (length === none) {
      items.push(null);
    } else {
      items.push(packed.subarray(offset, offset + length));
      offset += aligned(length);
    }
  }
  return items;
}
