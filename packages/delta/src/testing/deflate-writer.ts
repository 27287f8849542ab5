// Writes deflate streams that are valid, but that zlib would not write.

import { crc32, inflateRawSync } from "node:zlib";

/** Takes pairs of a value and its number of bits, and returns a gzip member with that stream. */
export function memberOfBits(fields: readonly (readonly [number, number])[]): Buffer {
  const bits = fields.flatMap(([value, count]) =>
    Array.from({ length: count }, (_, at) => (value >> at) & 1),
  );
  const stream = Buffer.alloc(Math.ceil(bits.length / 8));
  for (const [at, bit] of bits.entries()) (stream[at >> 3] as number) |= bit << (at & 7);
  const content = inflateRawSync(stream);
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(crc32(content));
  trailer.writeUInt32LE(content.length, 4);
  return Buffer.concat([Buffer.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255), stream, trailer]);
}

/** A Huffman code is written from its highest bit. */
export function huffman(code: string): readonly [number, number] {
  return [Number.parseInt([...code].reverse().join(""), 2), code.length];
}
