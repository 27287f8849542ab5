// Decodes the columns of index entries. The key has the indexed datums and then, unless they are unique,
// the handle. A global index can have a partition id before the handle. In format V2, only the key has it.
//
// A value of up to nine bytes is an integer handle or a placeholder. A longer one has the length of its
// tail, optionally a version, then optionally a common handle, a partition id and a row of restored data,
// and last the tail, which holds an integer handle if it has room. Restored data is what a collation's sort
// key has lost: a whole string or, in version 1 and for a binary collation, its count of trailing spaces.

import type { EvalContext } from "../context.ts";
import { storedTypeOf } from "../expressions/typed.ts";
import type { ColumnInfo, IndexScan } from "../request.ts";
import type { FieldType } from "../types/field-type.ts";
import type { Bytes, Int, Value } from "../types/value.ts";
import { DatumReader, intOfHalves, latin1Of, undecodable } from "./datum.ts";
import {
  checkColumnIds,
  fieldTypeOf,
  intHandleConverterOf,
  isHandleColumn,
  isTableIdColumn,
  type PairDecoder,
} from "./pair-decoder.ts";
import { noBytes, noPair, type PairView } from "./pairs.ts";
import { CellRow, newRowVersion } from "./row.ts";
import { checkIndexKey, DatumList, indexPrefixBytes, tableIdOf } from "./table-key.ts";
import { datumDecoderOf, unsignedCell } from "./values.ts";

const oldValueBytesMax = 9;
const segmentFlags = { version: 125, partitionId: 126, commonHandle: 127 } as const;
/** latin1_bin, utf8mb4_bin, ascii_bin and utf8_bin, whose sort key is the string without its padding. */
const paddedBinaryCollations = new Set([47, 46, 65, 83]);
/** The longest VARCHAR. */
const paddingMax = 65_535;
const none = -1;

type Scan = Omit<IndexScan, "desc">;

export class IndexDecoder implements PairDecoder {
  readonly types: readonly FieldType[];
  readonly readsCommitTs = false;
  private readonly scan: Scan;
  private readonly context: EvalContext;
  private readonly indexedCount: number;
  /** The index of the first column after the handle. */
  private readonly handleEnd: number;
  private readonly reader = new DatumReader();
  private readonly keyDatums = new DatumList();
  private readonly valueHandle = new DatumList();
  private readonly restored = new CellRow();
  private pair: PairView = noPair;
  private version = 0;
  private intHandleAt = none;
  private partitionId: Int | null = null;
  private hasValueHandle = false;
  private hasRestored = false;

  constructor(scan: Scan, context: EvalContext) {
    checkColumnIds(scan.columns, false);
    this.scan = scan;
    this.context = context;
    this.types = scan.columns.map(fieldTypeOf);
    this.handleEnd = scan.columns.findLastIndex((column) => !isTableIdColumn(column)) + 1;
    const last = scan.columns[this.handleEnd - 1];
    const intHandles = last !== undefined && isHandleColumn(last) ? 1 : 0;
    this.indexedCount = this.handleEnd - (scan.primaryColumnIds.length || intHandles);
    if (this.indexedCount < 0)
      throw undecodable("an index scan: it lacks columns of the primary key");
  }

  load(pair: PairView): void {
    checkIndexKey(pair);
    const { value, start, end } = pair;
    this.pair = pair;
    this.keyDatums.load(pair.key, pair.keyStart + indexPrefixBytes, pair.keyEnd);
    this.version = 0;
    this.partitionId = null;
    this.hasValueHandle = false;
    this.hasRestored = false;
    if (end - start > oldValueBytesMax) this.loadSegments(value, start, end);
    else this.intHandleAt = end - start >= 8 ? start : none;
  }

  unload(): void {
    this.pair = noPair;
    this.reader.reset(noBytes, 0, 0);
    this.keyDatums.load(noBytes, 0, 0);
    this.valueHandle.load(noBytes, 0, 0);
    this.restored.buffer = noBytes;
  }

  loadAll(): null {
    return null;
  }

  placeOf(): null {
    return null;
  }

  private loadSegments(value: Buffer, start: number, end: number): void {
    const tailBytes = value[start] as number;
    if (tailBytes >= end - start) throw undecodable("an index entry: its tail is too long");
    const reader = this.reader.reset(value, start + 1, end - tailBytes);
    this.intHandleAt = tailBytes >= 8 ? reader.end : none;
    if (tailBytes <= 1 && this.accept(segmentFlags.version)) {
      this.version = reader.byte();
      if (this.version !== 1) throw undecodable(`an index entry of version ${this.version}`);
    }
    if (this.accept(segmentFlags.commonHandle)) {
      const handleAt = reader.skip(value.readUInt16BE(reader.skip(2)));
      this.valueHandle.load(value, handleAt, reader.offset);
      this.hasValueHandle = true;
    }
    if (this.accept(segmentFlags.partitionId)) this.partitionId = reader.int();
    if (reader.offset === reader.end) return;
    if (value[reader.offset] !== newRowVersion)
      throw undecodable("an index entry: a part is unknown");
    this.restored.load(value, reader.offset, reader.end);
    this.hasRestored = true;
  }

  private accept(flag: number): boolean {
    const { reader } = this;
    if (reader.offset === reader.end || reader.buffer[reader.offset] !== flag) return false;
    reader.offset += 1;
    return true;
  }

  column(index: number): () => Value {
    const type = this.types[index] as FieldType;
    if (index >= this.handleEnd) {
      const convert = intHandleConverterOf(type);
      return () => convert(this.partitionId ?? this.partitionIdInKey() ?? tableIdOf(this.pair));
    }
    const part = index - this.indexedCount;
    if (part >= 0 && this.scan.primaryColumnIds.length === 0) {
      const convert = intHandleConverterOf(type);
      return () => convert(this.intHandle());
    }
    const decode = datumDecoderOf(type, this.context);
    const fromKey = () =>
      decode(
        part >= 0 && this.hasValueHandle ? this.valueHandle.at(part) : this.keyDatums.at(index),
      );
    return storedTypeOf(type) === "string" ? this.restoring(index, fromKey) : fromKey;
  }

  /** No datum starts with the flag of a partition id. */
  private partitionIdInKey(): Int | null {
    for (let index = this.indexedCount; ; index += 1) {
      const reader = this.keyDatums.at(index);
      if (reader.offset === reader.end) return null;
      if (reader.byte() === segmentFlags.partitionId) return reader.int();
    }
  }

  private intHandle(): Int {
    const { key, keyStart, keyEnd, value } = this.pair;
    const at = this.intHandleAt;
    if (at !== none) return intOfHalves(value.readInt32BE(at), value.readUInt32BE(at + 4));
    if (keyEnd - keyStart < indexPrefixBytes + 9)
      throw undecodable("an index entry: it has no handle");
    return this.reader.reset(key, keyEnd - 8, keyEnd).int();
  }

  private restoring(index: number, fromKey: () => Value): () => Value {
    const { columnId, collation } = this.scan.columns[index] as ColumnInfo;
    const id = Number(columnId);
    const losesOnlyPadding = paddedBinaryCollations.has(Math.abs(collation));
    const isIndexed = index < this.indexedCount;
    const { restored } = this;
    return () => {
      const mayBeRestored = this.hasRestored && (isIndexed || this.version === 1);
      if (!mayBeRestored || restored.find(id) < 0) return fromKey();
      const { buffer, start, end } = restored;
      if (this.version === 0 || !losesOnlyPadding) return latin1Of(buffer, start, end);
      const padding = unsignedCell(buffer, start, end);
      if (padding > paddingMax) throw undecodable("an index entry: its padding is too long");
      const text = fromKey() as Bytes | null;
      return text === null ? null : text + " ".repeat(Number(padding));
    };
  }
}
