// Tells the chunks of a whole pull from lazy reads, although both are closed ranges (ADR 0048). A chunked
// pull, such as SOCI's parallel mode, cuts the layer into ranges of one size, from its first byte. A lazy
// reader follows the files in the layer, and usually begins with the table of contents at its end.
//
// The result decides only whether a range waits for the swarm, and never how it is verified.

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { ByteRange, Digest } from "@sampan/oci/model";

const KiB = 1024;
const chunkBytesMin = 64 * KiB;
/** A range up to this size is a lazy read, unless its neighbour shows otherwise. */
const smallBytesMax = 1024 * KiB;
/** stargz-snapshotter reads blocks of 50,000 bytes, which do not add up to a multiple of this. */
const mountedUnitBytes = 256 * KiB;
/** Beyond either limit, the oldest is forgotten. */
const layersMax = 1_024;
const candidatesMax = 64;
/** A layer is forgotten this long after its last request. */
const rememberMs = 300_000;

/** What one node's clients have requested of a layer. */
export class RangePattern {
  readonly #bytes: number;
  /** The latest ranges that start at a multiple of their size. */
  readonly #candidates: ByteRange[] = [];
  #chunkBytes: number | null = null;
  #isMounted = false;

  constructor(bytes: number) {
    this.#bytes = bytes;
  }

  requested(range: ByteRange): void {
    if (this.isChunk(range) || !this.#isCandidate(range)) return;
    const size = sizeOf(range);
    const isSmall = size <= smallBytesMax;
    // People configure round sizes, while the first file or span of a layer ends anywhere.
    const isFirstChunk = range.start === 0 && !isSmall && (size % KiB === 0 || size % 1_000 === 0);
    const hasNeighbour = this.#candidates.some((other) => {
      if (sizeOf(other) !== size || Math.abs(other.start - range.start) !== size) return false;
      // Small blocks in the middle of a layer may be those of one file.
      return !isSmall || Math.min(other.start, range.start) === 0;
    });
    if (isFirstChunk || hasNeighbour) this.#chunkBytes = size;
    else if (this.#candidates.push(range) > candidatesMax) this.#candidates.shift();
  }

  served(range: ByteRange): void {
    if (range.end === this.#bytes && !this.isChunk(range)) this.#isMounted = true;
  }

  /** A later request can turn an earlier range into a chunk. */
  isChunk({ start, end }: ByteRange): boolean {
    const size = this.#chunkBytes;
    return size !== null && start % size === 0 && end === Math.min(start + size, this.#bytes);
  }

  #isCandidate(range: ByteRange): boolean {
    const size = sizeOf(range);
    if (size < chunkBytesMin || size === this.#bytes || range.start % size !== 0) return false;
    // After the table of contents, a snapshotter prefetches from the first byte.
    return !this.#isMounted || size % mountedUnitBytes === 0;
  }
}

export class RangePatterns {
  readonly #layers: BoundedCache<string, RangePattern>;

  constructor(clock: Clock) {
    this.#layers = new BoundedCache({ clock, max: layersMax, ttlMs: rememberMs });
  }

  of(digest: Digest, bytes: number): RangePattern {
    const key = `${digest} ${bytes}`;
    const pattern = this.#layers.get(key) ?? new RangePattern(bytes);
    this.#layers.set(key, pattern);
    return pattern;
  }
}

function sizeOf({ start, end }: ByteRange): number {
  return end - start;
}
