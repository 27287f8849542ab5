// Decodes the columns of a table's rows, from the value, the key or the column's default.

import type { EvalContext } from "../context.ts";
import type { ColumnInfo, TableScan } from "../request.ts";
import { type FieldType, hasFlag } from "../types/field-type.ts";
import type { Value } from "../types/value.ts";
import { DatumReader, intOfHalves, undecodable } from "./datum.ts";
import {
  checkColumnIds,
  fieldTypeOf,
  intHandleConverterOf,
  isCommitTsColumn,
  isHandleColumn,
  isTableIdColumn,
  type PairDecoder,
} from "./pair-decoder.ts";
import { noBytes, noPair, type Pairs, type PairView } from "./pairs.ts";
import { absent, CellRow, CellRows, DatumRow, newRowVersion, storedNull } from "./row.ts";
import {
  checkRecordKey,
  DatumList,
  isRecordKey,
  recordPrefixBytes,
  tableIdOf,
} from "./table-key.ts";
import { cellDecoderOf, datumDecoderOf } from "./values.ts";

type Scan = Omit<TableScan, "desc">;

const commitTsBytes = 8;

export class TableDecoder implements PairDecoder {
  readonly types: readonly FieldType[];
  readonly readsCommitTs: boolean;
  /** True if a column that `column` was called for comes from the key. */
  private readsKeys = false;
  private readonly scan: Scan;
  private readonly context: EvalContext;
  private readonly cells = new CellRow();
  private readonly datums = new DatumRow();
  private readonly commonHandle = new DatumList();
  private pair: PairView = noPair;
  private cellRows: CellRows | null = null;
  private hasCells = false;

  constructor(scan: Scan, context: EvalContext) {
    checkColumnIds(scan.columns, true);
    this.scan = scan;
    this.context = context;
    this.types = scan.columns.map(fieldTypeOf);
    this.readsCommitTs = scan.columns.some(isCommitTsColumn);
  }

  load(pair: PairView): void {
    if (this.readsKeys) {
      checkRecordKey(pair);
      this.pair = pair;
      this.commonHandle.load(pair.key, pair.keyStart + recordPrefixBytes, pair.keyEnd);
    }
    const { value, start } = pair;
    let { end } = pair;
    if (this.readsCommitTs) {
      end -= commitTsBytes;
      if (end < start) throw undecodable("a row: it has no commit timestamp");
      this.pair = pair;
    }
    this.hasCells = start < end && value[start] === newRowVersion;
    if (this.hasCells) this.cells.load(value, start, end);
    else this.datums.load(value, start, end);
  }

  unload(): void {
    this.pair = noPair;
    this.cells.buffer = noBytes;
    this.datums.unload();
    this.commonHandle.load(noBytes, 0, 0);
  }

  loadAll(pairs: Pairs): CellRows | null {
    if (this.readsCommitTs) return null;
    this.cellRows ??= new CellRows();
    const { bytes, count, keyStarts, valueStarts } = pairs;
    this.cellRows.load(pairs);
    for (let row = 0; this.readsKeys && row < count; row += 1) {
      if (!isRecordKey(bytes, keyStarts[row] as number, valueStarts[row] as number))
        this.cellRows.exclude(row);
    }
    return this.cellRows;
  }

  placeOf(index: number): number | "handle" | null {
    const column = this.scan.columns[index] as ColumnInfo;
    if (isHandleColumn(column)) return "handle";
    return isTableIdColumn(column) || this.readsCommitTs ? null : Number(column.columnId);
  }

  column(index: number): () => Value {
    const column = this.scan.columns[index] as ColumnInfo;
    const type = this.types[index] as FieldType;
    if (isHandleColumn(column)) return this.intHandle(type);
    if (isTableIdColumn(column)) {
      this.readsKeys = true;
      const convert = intHandleConverterOf(type);
      return () => convert(tableIdOf(this.pair));
    }
    if (isCommitTsColumn(column)) return this.commitTs(type);
    const { cells, datums } = this;
    const id = Number(column.columnId);
    const decodeCell = cellDecoderOf(type, this.context);
    const decodeDatum = datumDecoderOf(type, this.context);
    const whenAbsent = this.fallback(column, type, decodeDatum);
    let position = absent;
    return () => {
      if (!this.hasCells) {
        const reader = datums.find(id);
        return reader === null ? whenAbsent() : decodeDatum(reader);
      }
      position = cells.find(id, position);
      if (position >= 0) return decodeCell(cells.buffer, cells.start, cells.end);
      return position === storedNull ? null : whenAbsent();
    };
  }

  private intHandle(type: FieldType): () => Value {
    this.readsKeys = true;
    const convert = intHandleConverterOf(type);
    return () => {
      if (this.pair.keyEnd - this.pair.keyStart !== recordPrefixBytes + 8)
        throw undecodable("a key: it has no integer handle");
      return convert(this.commonHandle.at(0).int());
    };
  }

  private commitTs(type: FieldType): () => Value {
    const convert = intHandleConverterOf(type);
    return () => {
      const { value, end } = this.pair;
      return convert(intOfHalves(value.readInt32BE(end - 8), value.readUInt32BE(end - 4)));
    };
  }

  /** A row leaves out the columns that its key holds in full, and those added after it was written. */
  private fallback(
    { columnId, defaultVal }: ColumnInfo,
    type: FieldType,
    decodeDatum: (reader: DatumReader) => Value,
  ): () => Value {
    const part = this.scan.primaryColumnIds.indexOf(columnId);
    if (part >= 0 && !this.scan.primaryPrefixColumnIds.includes(columnId)) {
      this.readsKeys = true;
      return () => decodeDatum(this.commonHandle.at(part));
    }
    if (defaultVal.length > 0) {
      let value: Value = null;
      return () => {
        value ??= decodeDatum(new DatumReader(defaultVal));
        return value;
      };
    }
    if (!hasFlag(type, "notNull")) return () => null;
    return () => {
      throw undecodable(`a row: it lacks column ${columnId}, which is NOT NULL`);
    };
  }
}
