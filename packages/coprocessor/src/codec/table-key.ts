// The keys of TiDB's tables. A row's key is "t", the table's id, "_r" and the handle. An index entry's is
// "t", the table's id, "_i", the index's id and the indexed datums.

import type { Int } from "../types/value.ts";
import { DatumReader, undecodable } from "./datum.ts";
import { skipDatum } from "./values.ts";

export const recordPrefixBytes = 11;
export const indexPrefixBytes = 19;

function hasPrefix(key: Buffer, length: number, letter: number): boolean {
  return key.length >= length && key[0] === 0x74 && key[9] === 0x5f && key[10] === letter;
}

export function checkRecordKey(key: Buffer): void {
  if (!hasPrefix(key, recordPrefixBytes, 0x72)) throw undecodable("a key: it is not that of a row");
}

export function checkIndexKey(key: Buffer): void {
  if (!hasPrefix(key, indexPrefixBytes, 0x69))
    throw undecodable("a key: it is not that of an index");
}

const idReader = new DatumReader();

/** Returns the id of the table or partition. */
export function tableIdOf(key: Buffer): Int {
  return idReader.reset(key, 1, key.length).int();
}

/** A list of datums, as in an index key or a common handle. It finds each only when asked to. */
export class DatumList {
  private readonly reader = new DatumReader();
  private readonly starts: number[] = [0];
  private known = 0;

  load(buffer: Buffer, start: number, end: number): void {
    this.reader.reset(buffer, start, end);
    this.starts[0] = start;
    this.known = 0;
  }

  /** Returns a reader at a datum, or at the end of the list if `index` is its length. */
  at(index: number): DatumReader {
    const { reader, starts } = this;
    reader.offset = starts[Math.min(index, this.known)] as number;
    while (this.known < index) {
      skipDatum(reader);
      this.known += 1;
      starts[this.known] = reader.offset;
    }
    return reader;
  }
}
