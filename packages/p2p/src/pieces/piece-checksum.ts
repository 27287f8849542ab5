// A piece's checksum detects corruption after a crash. It is the SHA-256 if that was computed anyway,
// or else a CRC-32, which is enough for this and costs a twentieth as much. This is a hot path.
//
//   SHA-256   32 bytes
//   CRC-32    u32, big-endian · 28 zero bytes, which in practice no SHA-256 ends in

import { crc32 } from "node:zlib";

export const checksumBytes = 32;
const crcBytes = 4;
const zeros = Buffer.alloc(checksumBytes - crcBytes);

export function crc32Checksum(content: Uint8Array): Uint8Array {
  const checksum = Buffer.alloc(checksumBytes);
  checksum.writeUInt32BE(crc32(content));
  return checksum;
}

export function isHash(checksum: Uint8Array): boolean {
  return Buffer.compare(checksum.subarray(crcBytes), zeros) !== 0;
}
