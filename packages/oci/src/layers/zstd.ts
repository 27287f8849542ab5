// Streams a zstd layer (RFC 8878) with bounded memory.
//
// fzstd decodes all the input that it is given at once, and allocates whatever window a frame asks
// for. So this file reads the frame and block headers, checks them, and passes one block at a time.

import type { Decompress } from "fzstd";
import type { ByteReader } from "./byte-reader.ts";
import { LayerError } from "./layer-error.ts";

/** The default limit of the zstd command. */
const defaultWindowBytesMax = 128 * 1024 * 1024;
const blockBytesMax = 128 * 1024;
const blockHeaderBytes = 3;
const frameMagic = 0xfd2fb528;
const runLengthBlock = 1;
const shortFrameBlocksMax = 16;
const averageBlockBytesMin = 16 * 1024;

export interface ZstdLimits {
  /** The decoder holds a frame's whole window in memory. */
  readonly zstdWindowBytesMax?: number;
  /**
   * With the largest window, a stream may have this many blocks, and more if they are large enough.
   * A caller that limits its time needs no such limit.
   */
  readonly zstdSmallBlocksMax?: number;
}

interface Decoding {
  readonly Decoder: typeof Decompress;
  readonly windowBytesMax: number;
  /** Each block takes time in proportion to its window, however little it holds. */
  blocksLeft: number;
}

export async function* decompressZstd(
  input: ByteReader,
  limits: ZstdLimits = {},
): AsyncGenerator<Buffer> {
  const { Decompress: Decoder } = await import("fzstd");
  const decoding = {
    Decoder,
    windowBytesMax: limits.zstdWindowBytesMax ?? defaultWindowBytesMax,
    blocksLeft: limits.zstdSmallBlocksMax ?? Infinity,
  };
  while ((await input.peek(1)).length > 0) {
    const start = await input.read(4);
    const magic = start.readUInt32LE(0);
    if (magic === frameMagic) {
      yield* decompressFrame(start, input, decoding);
    } else if (magic >>> 4 === 0x184d2a5) {
      // zstd:chunked stores its table of contents in skippable frames.
      let left = (await input.read(4)).readUInt32LE(0);
      while (left > 0) left -= (await input.read(Math.min(left, blockBytesMax))).length;
    } else {
      throw new Error("invalid zstd frame");
    }
  }
}

async function* decompressFrame(
  magic: Buffer,
  input: ByteReader,
  decoding: Decoding,
): AsyncGenerator<Buffer> {
  const { Decoder, windowBytesMax } = decoding;
  const descriptor = (await input.read(1)).readUInt8(0);
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const checksumBytes = descriptor & 0x04 ? 4 : 0;
  const dictionaryIdBytes = (1 << (descriptor & 3)) >> 1;
  const sizeFlag = descriptor >> 6;
  const sizeBytes = sizeFlag === 0 ? Number(isSingleSegment) : 1 << sizeFlag;
  const fieldBytes = Number(!isSingleSegment) + dictionaryIdBytes + sizeBytes;
  const fields = Buffer.from(await input.read(fieldBytes));
  const windowBytes = isSingleSegment
    ? fields.subarray(dictionaryIdBytes).reduceRight((size, byte) => size * 256 + byte, 0)
    : windowBytesOf(fields.readUInt8(0));
  if (windowBytes > windowBytesMax) {
    throw new LayerError(
      `the layer needs a zstd window of ${windowBytes} bytes, and the limit is ${windowBytesMax}`,
    );
  }
  if (!isSingleSegment) fields[0] = Math.min(fields.readUInt8(0), await neededWindow(input));
  const usedWindowBytes = isSingleSegment ? windowBytes : windowBytesOf(fields.readUInt8(0));

  const output: Buffer[] = [];
  const decoder = new Decoder((block) => {
    decoding.blocksLeft += block.length / averageBlockBytesMin;
    if (block.length > 0) output.push(Buffer.from(block.buffer, block.byteOffset, block.length));
  });
  let piece = await input.read(blockHeaderBytes);
  decoder.push(Buffer.concat([magic, Buffer.of(descriptor), fields, piece]));
  for (let isLast = false; !isLast; ) {
    const header = piece.readUIntLE(piece.length - blockHeaderBytes, blockHeaderBytes);
    const bodyBytes = bodyBytesOf(header);
    isLast = (header & 1) === 1;
    // A piece includes the next header, because fzstd retains input that ends exactly at a block.
    piece = await input.read(bodyBytes + (isLast ? checksumBytes : blockHeaderBytes));
    decoding.blocksLeft -= usedWindowBytes / windowBytesMax;
    if (decoding.blocksLeft < 0) throw new LayerError("the layer has too many small zstd blocks");
    decoder.push(piece, isLast);
    yield* output.splice(0);
  }
}

/**
 * Returns the descriptor of a window that is large enough for the blocks that follow. fzstd moves
 * its whole window for each block, and zstd:chunked has a frame with a large window for every file.
 */
async function neededWindow(input: ByteReader): Promise<number> {
  for (let blocks = 1, start = 0; blocks <= shortFrameBlocksMax; blocks++) {
    const bytes = await input.peek(start + blockHeaderBytes);
    if (bytes.length < start + blockHeaderBytes) break;
    const header = bytes.readUIntLE(start, blockHeaderBytes);
    if (header & 1) return (Math.ceil(Math.log2(blocks * blockBytesMax)) - 10) << 3;
    start += blockHeaderBytes + bodyBytesOf(header);
  }
  return 0xff;
}

function bodyBytesOf(header: number): number {
  if (header >> 3 > blockBytesMax) throw new Error("invalid zstd block size");
  return ((header >> 1) & 3) === runLengthBlock ? 1 : header >> 3;
}

function windowBytesOf(descriptor: number): number {
  const base = 2 ** (10 + (descriptor >> 3));
  return base + (base / 8) * (descriptor & 7);
}
