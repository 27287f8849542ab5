// hot path
// A batch of key-value pairs in one buffer, which can be moved to another thread. It has the format of
// the engine's `RowPage`, so a page is added with one copy. A header without a pair ends a range.

import type { RowPage } from "../../engine/engine.ts";

const headerBytes = 8;
const endOfRange = 0xffff_ffff;
const longValue = 0x8000_0000;
const bytesFirst = 2048;

export class BatchWriter {
  #bytes: Buffer = Buffer.allocUnsafe(bytesFirst);
  length = 0;
  /** The number of pairs and range ends. */
  entries = 0;

  add(key: Uint8Array, value: Uint8Array): void {
    const at = this.#extend(padded(headerBytes + key.length + value.length));
    this.#bytes.writeUInt32LE(key.length, at);
    this.#bytes.writeUInt32LE(value.length, at + 4);
    this.#bytes.set(key, at + headerBytes);
    this.#bytes.set(value, at + headerBytes + key.length);
    this.entries += 1;
  }

  /** The page must have no long values. */
  addPage({ bytes, rows }: RowPage): void {
    const at = this.#extend(bytes.length);
    this.#bytes.set(bytes, at);
    this.entries += rows;
  }

  endRange(): void {
    const at = this.#extend(headerBytes);
    this.#bytes.writeUInt32LE(endOfRange, at);
    this.#bytes.writeUInt32LE(0, at + 4);
    this.entries += 1;
  }

  finish(): Buffer {
    return this.#bytes.subarray(0, this.length);
  }

  /** Returns the offset of the new bytes. */
  #extend(count: number): number {
    const at = this.length;
    this.length += count;
    if (this.length > this.#bytes.length) {
      // The spare bytes hold the end of a range, which often follows a page.
      const grown = Buffer.allocUnsafe(Math.max(2 * at, this.length + headerBytes));
      this.#bytes.copy(grown, 0, 0, at);
      this.#bytes = grown;
    }
    return at;
  }
}

/** Iterates over a batch or a `RowPage`. It starts before the first entry. */
export class BatchReader {
  readonly #bytes: Buffer;
  readonly #view: DataView;
  keyStart = 0;
  valueStart = 0;
  valueEnd = 0;
  isEndOfRange = false;
  isLong = false;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  next(): boolean {
    const at = padded(this.valueEnd);
    if (at >= this.#bytes.length) return false;
    const keyLength = this.#view.getUint32(at, true);
    const valueLength = this.#view.getUint32(at + 4, true);
    this.isEndOfRange = keyLength === endOfRange;
    this.isLong = valueLength >= longValue;
    this.keyStart = at + headerBytes;
    this.valueStart = this.keyStart + (this.isEndOfRange ? 0 : keyLength);
    this.valueEnd = this.valueStart + (valueLength & ~longValue);
    return true;
  }

  get key(): Buffer {
    return this.#bytes.subarray(this.keyStart, this.valueStart);
  }

  get value(): Buffer {
    return this.#bytes.subarray(this.valueStart, this.valueEnd);
  }
}

function padded(length: number): number {
  return (length + 3) & ~3;
}
