// The keys of TiDB's tables. A row's key is "t", the table's id, "_r" and the handle. An index entry's is
// "t", the table's id, "_i", the index's id and the indexed datums.

import type { Int } from "../types/value.ts";
import { DatumReader, undecodable } from "./datum.ts";
import type { PairView } from "./pairs.ts";
import { skipDatum } from "./values.ts";

export const recordPrefixBytes = 11;
export const indexPrefixBytes = 19;

function hasPrefix(key: Buffer, at: number, letter: number): boolean {
  return key[at] === 0x74 && key[at + 9] === 0x5f && key[at + 10] === letter;
}

export function isRecordKey(key: Buffer, start: number, end: number): boolean {
  return end - start >= recordPrefixBytes && hasPrefix(key, start, 0x72);
}

export function checkRecordKey({ key, keyStart, keyEnd }: PairView): void {
  if (!isRecordKey(key, keyStart, keyEnd)) throw undecodable("a key: it is not that of a row");
}

export function checkIndexKey({ key, keyStart, keyEnd }: PairView): void {
  if (keyEnd - keyStart < indexPrefixBytes || !hasPrefix(key, keyStart, 0x69))
    throw undecodable("a key: it is not that of an index");
}

const idReader = new DatumReader();

/** Returns the id of the table or partition. */
export function tableIdOf({ key, keyStart, keyEnd }: PairView): Int {
  return idReader.reset(key, keyStart + 1, keyEnd).int();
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
