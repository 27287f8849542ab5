// Tells the start of a container from the other reads of its image's layers. Pure.
//
// stargz-snapshotter marks none of its requests. It mounts a layer with a probe of two bytes, the
// footer, the table of contents and perhaps one long prefetch from offset 0. It fetches in the
// background only after 5 seconds without any other read, so a pause precedes all such requests.
// A start therefore ends at the first pause after its program has begun to read files. If the
// program begins late, the reads between two pauses count, unless they cover much of the image.

import { type ByteRange, type Digest, pieceBytes, pieceIndexAt } from "@sampan/oci/model";
import { limitStart, type RecordedStart } from "../../wire/start-messages.ts";

/** Somewhat below the snapshotter's 5 s, because the agent may notice the end of a read late. */
export const pauseMs = 4_000;
/** The snapshotter reads at most 2 MiB of a file at once, rounded to its chunks of 50 KB. */
const fileReadBytesMax = 2 * 1024 * 1024 + 100_000;
/** A longer range is part of a parallel pull. */
const lazyReadBytesMax = 8 * 1024 * 1024;
/** Fewer reads may be those of the container runtime, such as /etc/passwd. */
const programReadsMin = 8;
/** Reads after a pause that cover more than this share of the image are background fetching. */
const lateShareMax = 0.25;

interface Layer {
  readonly bytes: number;
  readonly pieces: Set<number>;
  /** The pieces read since the last pause. */
  readonly latePieces: Set<number>;
  prefetchPieces: number;
  /** Where the footer and the table of contents begin, as far as they have been read. */
  tailStart: number;
  isFirstUse: boolean;
}

/** The reads of one repository's layers on one node. */
export class StartTrace {
  readonly #layers = new Map<Digest, Layer>();
  #fileReads = 0;
  #lateFileReads = 0;
  #hasPaused = false;

  get layerCount(): number {
    return this.#layers.size;
  }

  has(digest: Digest): boolean {
    return this.#layers.has(digest);
  }

  /**
   * True if the node had none of the layer, or has mounted it. Otherwise the client has the start's
   * files in its own cache, and its reads say nothing about them.
   */
  isFirstUse(digest: Digest): boolean {
    return this.#layers.get(digest)?.isFirstUse === true;
  }

  /** `isCold` is true if the node has no piece of the layer. */
  add(digest: Digest, bytes: number, isCold: boolean): void {
    const empty = { pieces: new Set<number>(), latePieces: new Set<number>(), prefetchPieces: 0 };
    this.#layers.set(digest, { ...empty, bytes, tailStart: bytes, isFirstUse: isCold });
    // A mount stops the background fetching, which may have been running.
    this.#forgetLateReads();
    this.#hasPaused = false;
  }

  read(digest: Digest, range: ByteRange): void {
    const layer = this.#layers.get(digest);
    if (layer === undefined) return;
    const last = pieceIndexAt(layer.bytes, range.end - 1);
    if (range.start === 0 && range.end > fileReadBytesMax) {
      layer.prefetchPieces = Math.max(layer.prefetchPieces, last + 1);
      return;
    }
    if (range.end >= layer.tailStart) {
      layer.tailStart = Math.min(layer.tailStart, range.start);
      layer.isFirstUse = true;
    } else if (range.end - range.start > lazyReadBytesMax) return;
    else if (this.#hasPaused && !isProbe(range)) this.#lateFileReads++;
    else if (!isProbe(range)) this.#fileReads++;
    const pieces = this.#hasPaused ? layer.latePieces : layer.pieces;
    for (let piece = pieceIndexAt(layer.bytes, range.start); piece <= last; piece++) {
      pieces.add(piece);
    }
  }

  /** Handles `pauseMs` without a read. Returns true if the start is over. */
  pause(): boolean {
    let imageBytes = 0;
    let lateBytes = 0;
    for (const { bytes, latePieces } of this.#layers.values()) {
      imageBytes += bytes;
      lateBytes += latePieces.size * pieceBytes(bytes);
    }
    if (lateBytes > imageBytes * lateShareMax) return true;
    for (const { latePieces, pieces } of this.#layers.values()) {
      for (const piece of latePieces) pieces.add(piece);
    }
    this.#fileReads += this.#lateFileReads;
    this.#forgetLateReads();
    this.#hasPaused = true;
    return this.#fileReads >= programReadsMin;
  }

  /** Returns what is known to belong to the start. It is empty for an image that was only mounted. */
  result(): Map<Digest, RecordedStart> {
    const starts = new Map<Digest, RecordedStart>();
    for (const [digest, { bytes, isFirstUse, pieces, prefetchPieces }] of this.#layers) {
      if (this.#fileReads === 0 || !isFirstUse || pieces.size === 0) continue;
      starts.set(digest, limitStart({ pieces: [...pieces], prefetchPieces }, bytes));
    }
    return starts;
  }

  #forgetLateReads(): void {
    for (const { latePieces } of this.#layers.values()) latePieces.clear();
    this.#lateFileReads = 0;
  }
}

/** Returns true for the reads with which a snapshotter begins to mount a layer. */
export function beginsMount(range: ByteRange, bytes: number): boolean {
  return isProbe(range) || range.end === bytes;
}

function isProbe({ end }: ByteRange): boolean {
  return end <= 2;
}
