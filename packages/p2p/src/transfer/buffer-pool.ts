// A pool of large buffers. A fresh buffer costs a page fault for every 4 KiB. This is a hot path.

const idleSweepsMax = 5;

export interface Allocator {
  /** Limit on idle buffers of all sizes. */
  readonly spareBytesMax: number;
  allocate(bytes: number): Uint8Array;
  /** Without this, a buffer is left to the garbage collector. */
  free?(buffer: Uint8Array): void;
}

const ordinary: Allocator = { spareBytesMax: 16 * 1024 * 1024, allocate: Buffer.allocUnsafeSlow };

export class BufferPool {
  readonly #spare = new Map<number, Uint8Array[]>();
  #spareBytes = 0;
  #idleSweeps = 0;
  readonly #allocator: Allocator;

  constructor(allocator: Allocator = ordinary) {
    this.#allocator = allocator;
  }

  /** Returns a buffer of exactly this size. It is not zeroed. */
  take(bytes: number): Uint8Array {
    this.#idleSweeps = 0;
    const buffer = this.#spare.get(bytes)?.pop();
    if (buffer === undefined) return this.#allocator.allocate(bytes);
    this.#spareBytes -= bytes;
    return buffer;
  }

  /** The pool may free the buffer, so no operation may still be using it. */
  give(buffer: Uint8Array): void {
    const bytes = buffer.byteLength;
    if (this.#spareBytes + bytes > this.#allocator.spareBytesMax) {
      this.#allocator.free?.(buffer);
      return;
    }
    this.#spareBytes += bytes;
    const same = this.#spare.get(bytes);
    if (same === undefined) this.#spare.set(bytes, [buffer]);
    else same.push(buffer);
  }

  /** Frees the idle buffers if none has been taken for a while. Call it every second. */
  sweep(): void {
    if (++this.#idleSweeps > idleSweepsMax) this.clear();
  }

  clear(): void {
    for (const buffer of [...this.#spare.values()].flat()) this.#allocator.free?.(buffer);
    this.#spare.clear();
    this.#spareBytes = 0;
  }
}
