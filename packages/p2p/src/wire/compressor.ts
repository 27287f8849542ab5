// Compresses and decompresses the content of one data frame, with Brotli in Node's thread pool.
//
// On 64 KiB parts of a Debian system, Brotli at quality 1 shrinks data as much as deflate at level 1
// (2.2 times) in half the CPU time, and gives up on random data fifteen times sooner.

import { promisify } from "node:util";
import type { Clock, Counter, Env } from "@sampan/env";
import { FrameError } from "./fields.ts";
import { dataBytesMax } from "./messages.ts";

const quality = 1;
/** The smallest window at this quality, 256 KiB. It bounds the memory of a decompression. */
const windowBits = 18;
/** The low four bits of a stream's first byte for that window (RFC 7932, section 9.1). */
const windowHeader = 0b0011;
/** With room for a whole frame, a job takes one trip to the thread pool. */
const chunkSize = dataBytesMax + 1024;

/** Frames that are compressed at once. Further ones are sent as they are, without waiting. */
export const jobsMax = 4;
/** A smaller saving is not worth the receiver's CPU time. */
const savedShareMin = 1 / 16;

/** The time per byte that is assumed without recent measurements, which is 80 MB/s. */
const assumedByteMs = 1 / 80_000;
/** A full frame's weight in the average time, which includes waits for a CPU as the link sees them. */
const frameWeight = 1 / 16;
/** The average fades back to the assumption, so that compression is tried again after a busy spell. */
const halfLifeMs = 1_000;

/** A compressor that is this many times slower than assumed is waiting for a CPU. */
const starvedFactor = 3;
/**
 * On a machine without spare CPU time, compression takes that time from the transfers. It then pays
 * only if the node sends less than this share of what the compressor can handle.
 */
const starvedShareMax = 1 / 16;

/** What happened to a frame on a link that supports compression. */
export type Outcome = "compressed" | "incompressible" | "fast_link" | "busy";

/** Shared by all links of a dialer or a server. */
export class Compressor {
  readonly #clock: Clock;
  readonly #input: Counter;
  readonly #saved: Counter;
  #jobs = 0;
  #byteMs = assumedByteMs;
  #measuredMs = Number.NEGATIVE_INFINITY;
  /** Bytes sent on all links, which fade with `halfLifeMs`. */
  #recent = { bytes: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor({ clock, metrics }: Env) {
    this.#clock = clock;
    this.#input = metrics.counter("sampan_pieces_compression_bytes_total", {
      help: "Uncompressed size of the pieces sent on links that support compression, by outcome.",
      labels: ["outcome"],
    });
    this.#saved = metrics.counter("sampan_pieces_compression_saved_bytes_total", {
      help: "Bytes that compression removed from the pieces sent to other nodes.",
    });
  }

  /** Bytes of input per millisecond. */
  get speed(): number {
    const weight = 2 ** ((this.#measuredMs - this.#clock.monotonic()) / halfLifeMs);
    return 1 / (this.#byteMs * weight + assumedByteMs * (1 - weight));
  }

  /** Returns null if the content should be sent as it is. It must not change during the call. */
  async compress(content: Uint8Array): Promise<Uint8Array | null> {
    if (this.#jobs === jobsMax || this.#isStarved) {
      this.count("busy", content.length);
      return null;
    }
    const startMs = this.#clock.monotonic();
    this.#jobs += 1;
    const compressed = await compress(content).finally(() => {
      this.#jobs -= 1;
    });
    this.#measure(content.length, startMs);
    const saved = content.length - compressed.length;
    if (saved < content.length * savedShareMin) {
      this.count("incompressible", content.length);
      return null;
    }
    this.count("compressed", content.length);
    this.#saved.add(saved);
    return compressed;
  }

  count(outcome: Outcome, bytes: number): void {
    this.#input.add(bytes, { outcome });
    this.#recent = { bytes: this.#recentBytes + bytes, atMs: this.#clock.monotonic() };
  }

  get #recentBytes(): number {
    const { atMs, bytes } = this.#recent;
    return bytes * 2 ** ((atMs - this.#clock.monotonic()) / halfLifeMs);
  }

  get #isStarved(): boolean {
    const { speed } = this;
    const sentPerMs = (this.#recentBytes * Math.LN2) / halfLifeMs;
    return speed * starvedFactor < 1 / assumedByteMs && sentPerMs > speed * starvedShareMax;
  }

  #measure(bytes: number, startMs: number): void {
    const endMs = this.#clock.monotonic();
    const weight = (frameWeight * bytes) / dataBytesMax;
    this.#byteMs = (1 - weight) / this.speed + (weight * (endMs - startMs)) / bytes;
    this.#measuredMs = endMs;
  }
}

const sampleBytes = 1024;
/** A random sample has 2,046 pairs of equal bytes, with a standard deviation of 45. */
const equalPairsMin = 2_300;
const counts = new Uint16Array(256);

/**
 * Returns false for short content, and for content whose bytes are distributed as evenly as those
 * of compressed or encrypted data. It reads only a sample.
 */
export function looksCompressible(content: Uint8Array): boolean {
  if (content.length < sampleBytes) return false;
  const step = (content.length - 1) / sampleBytes;
  counts.fill(0);
  let equalPairs = 0;
  for (let index = 0; index < sampleBytes; index += 1) {
    const byte = content[Math.floor(index * step)] ?? 0;
    const seen = counts[byte] ?? 0;
    equalPairs += seen;
    counts[byte] = seen + 1;
  }
  return equalPairs >= equalPairsMin;
}

let zlib: typeof import("node:zlib") | undefined;

async function compress(content: Uint8Array): Promise<Buffer> {
  zlib ??= await import("node:zlib");
  const { BROTLI_PARAM_QUALITY, BROTLI_PARAM_LGWIN } = zlib.constants;
  const params = { [BROTLI_PARAM_QUALITY]: quality, [BROTLI_PARAM_LGWIN]: windowBits };
  return await promisify(zlib.brotliCompress)(content, { params, chunkSize });
}

/** Returns exactly `bytes` bytes, at most `dataBytesMax`, or throws FrameError. */
export async function decompress(compressed: Uint8Array, bytes: number): Promise<Buffer> {
  if (bytes < 1 || bytes > dataBytesMax) {
    throw new FrameError(`invalid length for compressed data: ${bytes} bytes`);
  }
  if (((compressed[0] ?? 0) & 0x0f) !== windowHeader) {
    throw new FrameError(`compressed data must have a window of ${windowBits} bits`);
  }
  zlib ??= await import("node:zlib");
  const options = { maxOutputLength: bytes, chunkSize };
  const content = await promisify(zlib.brotliDecompress)(compressed, options).catch(() => null);
  if (content?.length !== bytes) {
    throw new FrameError(`compressed data is corrupt or does not have ${bytes} bytes`);
  }
  return content;
}
