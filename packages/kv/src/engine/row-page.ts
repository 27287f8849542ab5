// Writes and reads the entries of a `RowPage`.
// hot path

import type { EngineIterator, Maybe, RowPage } from "./engine.ts";
import { runSteps, type Steps, wait } from "./maybe.ts";

const headerBytes = 8;
const endOfRange = 0xffff_ffff;
const bytesFirst = 2048;
/** A page that is filled row by row ends with the row that reaches this size. */
const filledBytesMax = 64 * 1024;

export class PageWriter {
  #bytes: Buffer = Buffer.allocUnsafe(bytesFirst);
  length = 0;
  /** The number of rows and ends of ranges. */
  entries = 0;

  add(key: Uint8Array, value: Uint8Array): void {
    const at = this.#extend(pageBytesOf(key, value));
    this.#bytes.writeUInt32LE(key.length, at);
    this.#bytes.writeUInt32LE(value.length, at + 4);
    this.#bytes.set(key, at + headerBytes);
    this.#bytes.set(value, at + headerBytes + key.length);
    this.entries += 1;
  }

  addPage({ bytes, entries }: RowPage): void {
    const at = this.#extend(bytes.length);
    this.#bytes.set(bytes, at);
    this.entries += entries;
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

/** Iterates over a page. It starts before the first entry. */
export class PageReader {
  readonly #bytes: Buffer;
  keyStart = 0;
  valueStart = 0;
  valueEnd = 0;
  isEndOfRange = false;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  next(): boolean {
    const at = this.entryEnd;
    if (at >= this.#bytes.length) return false;
    const keyLength = int32At(this.#bytes, at);
    this.isEndOfRange = keyLength === (endOfRange | 0);
    this.keyStart = at + headerBytes;
    this.valueStart = this.keyStart + (this.isEndOfRange ? 0 : keyLength);
    this.valueEnd = this.valueStart + int32At(this.#bytes, at + 4);
    return true;
  }

  get entryEnd(): number {
    return padded(this.valueEnd);
  }

  get key(): Buffer {
    return this.#bytes.subarray(this.keyStart, this.valueStart);
  }

  get value(): Buffer {
    return this.#bytes.subarray(this.valueStart, this.valueEnd);
  }
}

/** See `EngineIterator.nextPage`. */
export function nextPage(rows: EngineIterator, rowsMax: number): Maybe<RowPage | null> {
  return rows.nextPage ? rows.nextPage(rowsMax) : runSteps(fillPage(rows, rowsMax));
}

function* fillPage(rows: EngineIterator, rowsMax: number): Steps<RowPage | null> {
  const page = new PageWriter();
  while (page.entries < rowsMax && page.length < filledBytesMax && (yield* wait(rows.next()))) {
    page.add(rows.key, rows.value);
  }
  return page.entries === 0 ? null : { bytes: page.finish(), entries: page.entries };
}

/** Returns what the row takes in a page. */
export function pageBytesOf(key: Uint8Array, value: Uint8Array): number {
  return padded(headerBytes + key.length + value.length);
}

function int32At(bytes: Buffer, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
  return low | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24);
}

function padded(length: number): number {
  return (length + 3) & ~3;
}
