// Buffers for responses, which are used again once they have been sent. A new buffer of 30 KB costs page
// faults and garbage collections, and so about twenty times as much as copying its bytes.
// hot path

/** The sizes are the powers of two between these. Node cuts smaller buffers from a pool of its own. */
const bitsMin = 13;
const bitsMax = 21;
/** Further buffers are left to the garbage collector. */
const spareBytesMax = 8 * 1024 * 1024;

const spare: Buffer[][] = Array.from({ length: bitsMax + 1 }, () => []);
let spareBytes = 0;

export function hasSpareSize(bytes: number): boolean {
  return bytes > 2 ** (bitsMin - 1) && bytes <= 2 ** bitsMax;
}

/** Returns a buffer of at least this size, which must pass `hasSpareSize`, with arbitrary contents. */
export function takeBuffer(bytes: number): Buffer {
  const bits = 32 - Math.clz32(bytes - 1);
  const buffer = spare[bits]?.pop();
  if (buffer === undefined) return Buffer.allocUnsafeSlow(1 << bits);
  spareBytes -= buffer.length;
  return buffer;
}

/** Lets `takeBuffer` return these buffers of its own again. This is optional, and allowed only once. */
export function recycleBuffers(buffers: readonly Buffer[]): void {
  for (const buffer of buffers) {
    if (spareBytes + buffer.length > spareBytesMax) continue;
    spare[31 - Math.clz32(buffer.length)]?.push(buffer);
    spareBytes += buffer.length;
  }
}
