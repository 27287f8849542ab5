// The pool of buffers for blob uploads. Buffers are large while few streams are open
// and smaller when there are many, so memory stays bounded and the common case is fast. A 1 MiB
// buffer has twice the throughput of Node's default 64 KiB. At 4 MiB, with one hash worker message
// and one write per buffer, an upload needs a seventh less CPU.
//
// The memory is shared, so a hash worker reads the same bytes that the main thread writes to the
// file. Transferring it back and forth instead triggers needless V8 garbage collection, which costs
// a CPU second per GiB. Hot path.

import { assert } from "@sampan/env";
import { BufferPool, type MemoryBudget, type MemoryGrant } from "@sampan/env/memory";

const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * An upload takes the memory of one smallest buffer from the budget before it starts. It gets larger ones
 * only while the budget can spare them.
 */
const tiers = [
  { streamsMax: 4, bytes: 4 * MiB },
  { streamsMax: 16, bytes: MiB },
  { streamsMax: 32, bytes: 512 * KiB },
  { streamsMax: 128, bytes: 256 * KiB },
  { streamsMax: Number.POSITIVE_INFINITY, bytes: 64 * KiB },
] as const;
export const bufferBytesMax = 4 * MiB;
export const smallestBytes = 64 * KiB;
/** The size for a slow client, which would leave most of a larger buffer empty. */
export const slowBufferBytes = 16 * KiB;
/** No buffer is larger than this share of the budget. */
const bufferShareMax = 1 / 128;

export interface PooledBuffer {
  readonly bytes: Buffer;
  readonly byteLength: number;
  /** The memory that backs `bytes`, from offset 0. */
  readonly memory: SharedArrayBuffer;
  /**
   * An untouched allocation of the same size, which uses no physical memory. V8 does not count
   * shared memory, so without this a dropped buffer would never trigger a garbage collection.
   */
  readonly weight: ArrayBuffer;
}

/**
 * Allocates a buffer outside any pool. Growable memory comes from the OS in whole pages, not from
 * the heap, so it is aligned for direct disk writes.
 */
export function newBuffer(bytes: number): PooledBuffer {
  const memory = new SharedArrayBuffer(bytes, { maxByteLength: bytes });
  return {
    bytes: Buffer.from(memory),
    byteLength: bytes,
    memory,
    weight: Reflect.construct(ArrayBuffer, [bytes, { maxByteLength: bytes }]) as ArrayBuffer,
  };
}

/**
 * Copies `part` to offset `at`, where it must fit. `set` and `copy` write shared memory word by
 * word with atomic stores, whereas Node's `fill` is one memcpy if source and target have the same
 * length.
 */
export function copyInto(target: Buffer, part: Uint8Array, at: number): void {
  if (part.byteLength > 0) target.fill(part, at, at + part.byteLength);
}

export class UploadBuffers {
  readonly #pool: BufferPool<PooledBuffer>;
  #streams = 0;
  readonly #budget: MemoryBudget;
  readonly #grants = new Map<PooledBuffer, MemoryGrant>();

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
    const streams = (): number => this.#streams;
    this.#pool = new BufferPool({
      // The limit grows with the open streams, or hundreds of them would keep the collector busy.
      get spareBytesMax() {
        return Math.max(budget.idleBytesMax, streams() * smallestBytes);
      },
      allocate: newBuffer,
    });
  }

  /** Registers a stream. The caller must call `leave` afterwards. */
  enter(): void {
    this.#streams += 1;
  }

  leave(): void {
    assert(this.#streams > 0, "a stream left that did not enter");
    this.#streams -= 1;
    this.#pool.trim();
  }

  /** Returns a buffer sized for the current load and for a stream with `wanted` bytes left. */
  take(wanted: number, shareMax?: number): PooledBuffer {
    const bytes = this.#bufferBytes(wanted);
    const grant = bytes > smallestBytes ? this.#budget.tryTake(bytes, shareMax) : null;
    if (grant === null) return this.#pool.take(smallestBytes);
    const buffer = this.#pool.take(bytes);
    this.#grants.set(buffer, grant);
    return buffer;
  }

  takeForSlowClient(): PooledBuffer {
    return this.#pool.take(slowBufferBytes);
  }

  /** Returns a buffer to the pool. It must not be read or written afterwards. */
  give(buffer: PooledBuffer): void {
    this.#grants.get(buffer)?.release();
    this.#grants.delete(buffer);
    this.#pool.give(buffer);
  }

  #bufferBytes(wanted: number): number {
    const bytesMax = Math.max(this.#budget.bytes * bufferShareMax, smallestBytes);
    const index = tiers.findIndex(
      (tier) => this.#streams <= tier.streamsMax && tier.bytes <= bytesMax,
    );
    const smaller = tiers.findLastIndex((tier) => tier.bytes >= wanted);
    return tiers[Math.max(index, smaller)]?.bytes ?? bufferBytesMax;
  }
}
