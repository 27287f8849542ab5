// A piece's mark is the checksum that detects corruption after a crash. It is the SHA-256 if that
// was computed anyway, or else a CRC-32, which is enough for this and costs a twentieth as much.
// This is a hot path.
//
//   SHA-256   32 bytes
//   CRC-32    u32, big-endian · 28 zero bytes, which in practice no SHA-256 ends in

import { crc32 } from "node:zlib";

export const markBytes = 32;
const checksumBytes = 4;
const zeros = Buffer.alloc(markBytes - checksumBytes);

export function checksumMark(content: Uint8Array): Uint8Array {
  const mark = Buffer.alloc(markBytes);
  mark.writeUInt32BE(crc32(content));
  return mark;
}

export function isHash(mark: Uint8Array): boolean {
  return Buffer.compare(mark.subarray(checksumBytes), zeros) !== 0;
}
