// A pool of large buffers. A fresh buffer costs a page fault for every 4 KiB. This is a hot path.

import { createChunkRelease } from "@sampan/env/chunk-release";

/** Limit on idle buffers of all sizes. */
const spareBytesMax = 32 * 1024 * 1024;

export class BufferPool {
  readonly #spare = new Map<number, Uint8Array[]>();
  #spareBytes = 0;
  #wasUsed = false;

  /** Returns a buffer of exactly this size. It is not zeroed. */
  take(bytes: number): Uint8Array {
    this.#wasUsed = true;
    const buffer = this.#spare.get(bytes)?.pop();
    if (buffer === undefined) return Buffer.allocUnsafeSlow(bytes);
    this.#spareBytes -= bytes;
    return buffer;
  }

  /** The pool may free the buffer, so no operation may still be using it. */
  give(buffer: Uint8Array): void {
    const bytes = buffer.byteLength;
    if (this.#spareBytes + bytes > spareBytesMax) return void freeNow([buffer]);
    this.#spareBytes += bytes;
    const same = this.#spare.get(bytes);
    if (same === undefined) this.#spare.set(bytes, [buffer]);
    else same.push(buffer);
  }

  /** Frees the idle buffers if none was taken since the last call. */
  sweep(): void {
    if (!this.#wasUsed && this.#spareBytes > 0) this.clear();
    this.#wasUsed = false;
  }

  clear(): void {
    freeNow([...this.#spare.values()].flat());
    this.#spare.clear();
    this.#spareBytes = 0;
  }
}

/** The garbage collector would let dead buffers pile up, and then mark the whole heap to find them. */
function freeNow(buffers: readonly Uint8Array[]): void {
  const { release } = createChunkRelease();
  for (const buffer of buffers) release(buffer);
}
