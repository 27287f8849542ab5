// The container of a delta (docs/development/delta-format.md). A frame has one column for each kind of
// number, and compresses each by itself, because they have little in common.

import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { errorMessage } from "@sampan/env/errors";
import { type Content, corrupt, readAt, sizeOf } from "../content.ts";

const magic = Buffer.from("sampan-delta 1\n");

const columnNames = [
  "literalCounts",
  "lengths",
  "addresses",
  "positions",
  "kinds",
  "bytes",
  "distanceHighs",
  "distanceLows",
] as const;

export type Frame = Readonly<Record<(typeof columnNames)[number], Column>>;

/** Limits the memory that an untrusted delta can take. */
export const columnBytesMax = 4 * 1024 * 1024;
const compressedBytesMax = columnBytesMax + 64 * 1024;
const compression = { params: { [constants.ZSTD_c_compressionLevel]: 7 } };

/** Bytes that are either appended or read from the start. */
export class Column {
  readonly bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get isRead(): boolean {
    return this.at === this.bytes.length;
  }

  putByte(byte: number): void {
    this.bytes[this.at++] = byte;
  }

  /** Writes seven bits in each byte, the lowest first. */
  putNumber(value: number): void {
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.putByte(128 + (rest % 128));
    this.putByte(rest);
  }

  takeByte(): number {
    if (this.at >= this.bytes.length) throw corrupt("a column of the delta ends too soon");
    return this.bytes[this.at++] as number;
  }

  takeNumber(): number {
    for (let value = 0, factor = 1; factor < 2 ** 49; factor *= 128) {
      const byte = this.takeByte();
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
    throw corrupt("the delta has a number that is too large");
  }
}

function frameOf(bytesOf: (column: number) => Uint8Array): Frame {
  return Object.fromEntries(
    columnNames.map((name, at) => [name, new Column(bytesOf(at))]),
  ) as Frame;
}

export class FrameWriter {
  readonly frame = frameOf(() => new Uint8Array(columnBytesMax));
  readonly #write: (chunk: Uint8Array) => void;

  constructor(write: (chunk: Uint8Array) => void) {
    this.#write = write;
    write(magic);
  }

  /** The size of the longest column. */
  get bytes(): number {
    return Math.max(...Object.values(this.frame).map(({ at }) => at));
  }

  flush(): void {
    if (this.bytes === 0) return;
    const sizes = Buffer.alloc(4 * columnNames.length);
    const columns = Object.values(this.frame).map((column, at) => {
      const bytes = column.bytes.subarray(0, column.at);
      const compressed = bytes.length === 0 ? bytes : zstdCompressSync(bytes, compression);
      sizes.writeUInt32LE(compressed.length, 4 * at);
      column.at = 0;
      return compressed;
    });
    this.#write(Buffer.concat([sizes, ...columns]));
  }
}

export function* readFrames(delta: Content): Generator<Frame> {
  let position = 0;
  const take = (count: number): Buffer => {
    if (count > compressedBytesMax) throw corrupt("a column of the delta is too large");
    const bytes = Buffer.allocUnsafe(count);
    if (readAt(delta, bytes, position) < count) throw corrupt("the delta is cut off");
    position += count;
    return bytes;
  };
  if (!take(magic.length).equals(magic)) throw corrupt("the delta has an unknown format");
  while (position < sizeOf(delta)) {
    const sizes = take(4 * columnNames.length);
    yield frameOf((at) => decompress(take(sizes.readUInt32LE(4 * at))));
  }
}

function decompress(bytes: Buffer): Uint8Array {
  const params = { [constants.ZSTD_d_windowLogMax]: Math.log2(columnBytesMax) };
  try {
    if (bytes.length === 0) return bytes;
    return zstdDecompressSync(bytes, { maxOutputLength: columnBytesMax, params });
  } catch (error) {
    throw corrupt(`cannot decompress a column of the delta: ${errorMessage(error)}`);
  }
}
