// A pool of large buffers. A fresh buffer costs a page fault for every 4 KiB. This is a hot path.

/** Limit on idle buffers of all sizes. Any excess is left to the garbage collector. */
const spareBytesMax = 32 * 1024 * 1024;

export class BufferPool {
  readonly #spare = new Map<number, Uint8Array[]>();
  #spareBytes = 0;

  /** Returns a buffer of exactly this size. It is not zeroed. */
  take(bytes: number): Uint8Array {
    const buffer = this.#spare.get(bytes)?.pop();
    if (buffer === undefined) return Buffer.allocUnsafeSlow(bytes);
    this.#spareBytes -= bytes;
    return buffer;
  }

  give(buffer: Uint8Array): void {
    const bytes = buffer.byteLength;
    if (this.#spareBytes + bytes > spareBytesMax) return;
    this.#spareBytes += bytes;
    const same = this.#spare.get(bytes);
    if (same === undefined) this.#spare.set(bytes, [buffer]);
    else same.push(buffer);
  }

  /** Releases all idle buffers. */
  clear(): void {
    this.#spare.clear();
    this.#spareBytes = 0;
  }
}
