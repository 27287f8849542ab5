// A copy of the data key at a scan's position, needed because the iterator reuses its buffer.
// hot path

import { encodedEnd } from "./memcomparable.ts";
import { timestampBytes } from "./timestamp.ts";

const capacityBytesFirst = 256;
const prefixBytes = 1;

export class RowKey {
  #buffer: Buffer = Buffer.allocUnsafe(capacityBytesFirst);
  #length = 0;

  /** A view that the next `set` overwrites. */
  get dataKey(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  get isEmpty(): boolean {
    return this.#length === 0;
  }

  /** Copies the data key out of a version's key. Returns false and changes nothing if it has none. */
  set(version: Buffer): boolean {
    const length = version.length - timestampBytes;
    if (encodedEnd(version, prefixBytes) !== length) return false;
    if (length > this.#buffer.length) this.#buffer = Buffer.allocUnsafe(2 * length);
    version.copy(this.#buffer, 0, 0, length);
    this.#length = length;
    return true;
  }

  clear(): void {
    this.#length = 0;
  }

  /**
   * Returns whether the version belongs to this key. It compares from the end, where neighbours
   * differ.
   */
  matches(version: Buffer): boolean {
    const length = this.#length;
    if (version.length !== length + timestampBytes) return false;
    for (let at = length - 1; at >= 0; at--) {
      if (version[at] !== this.#buffer[at]) return false;
    }
    return true;
  }
}

/** Returns whether a version was committed after the read timestamp, which is given inverted. */
export function isNewer(version: Buffer, invertedReadTs: Buffer): boolean {
  const from = version.length - timestampBytes;
  for (let index = 0; index < timestampBytes; index++) {
    const byte = version[from + index] ?? 0;
    const read = invertedReadTs[index] ?? 0;
    if (byte !== read) return byte < read;
  }
  return false;
}
