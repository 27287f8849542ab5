// Copies bytes that are kept for long out of the larger buffer that they are part of.

/** A view keeps its whole buffer alive, and Node cuts small buffers from slabs of 64 KiB. */
export function ownBytes<Bytes extends Uint8Array>(bytes: Bytes): Bytes | Buffer {
  if (bytes.length === bytes.buffer.byteLength) return bytes;
  const own = Buffer.allocUnsafeSlow(bytes.length);
  own.set(bytes);
  return own;
}
