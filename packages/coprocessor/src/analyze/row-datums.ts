// Encodes the columns of a row as TiDB does when it looks a value up in its statistics.

import { DatumWriter, datumFlags } from "../codec/datum.ts";
import { checkColumnIds } from "../codec/pair-decoder.ts";
import { PairView } from "../codec/pairs.ts";
import { TableDecoder } from "../codec/table-decoder.ts";
import { datumEncoderOf, type Encode } from "../codec/values.ts";
import type { EvalContext } from "../context.ts";
import { storedTypeOf } from "../expressions/typed.ts";
import { collationOf } from "../types/collation.ts";
import { encodeDecimal } from "../types/decimal-codec.ts";
import type { FieldType } from "../types/field-type.ts";
import { packTime } from "../types/time.ts";
import {
  type Bytes,
  type Decimal,
  type Duration,
  type Time,
  toInt,
  type Value,
} from "../types/value.ts";
import { type ColumnsRequest, columnsMax, invalidAnalysis } from "./request.ts";

const decimalDigitsMax = 65;

/** One column of the current row. */
export class ColumnDatum {
  /** The datum of the value. */
  readonly plain = new DatumWriter();
  /** The same, but a string is replaced by its sort key, so that equal values have equal bytes. */
  readonly comparable: DatumWriter;
  isNull = false;
  readonly #read: () => Value;
  readonly #encode: Encode;
  readonly #sortKey: ((text: Bytes) => Bytes) | null;

  constructor(type: FieldType, read: () => Value, context: EvalContext) {
    const collation = storedTypeOf(type) === "string" ? collationOf(type.collate) : null;
    this.#read = read;
    this.#encode = encoderOf(type, context);
    this.#sortKey = collation === null ? null : (text) => collation.sortKey(text);
    this.comparable = collation === null ? this.plain : new DatumWriter();
  }

  load(): void {
    const value = this.#read();
    this.isNull = value === null;
    this.plain.length = 0;
    this.#encode(this.plain, value);
    if (this.#sortKey === null) return;
    this.comparable.length = 0;
    this.#encode(this.comparable, value === null ? null : this.#sortKey(value as Bytes));
  }
}

export class RowDatums {
  readonly columns: readonly ColumnDatum[];
  readonly #decoder: TableDecoder;
  readonly #pair = new PairView();

  /** The context's time zone must be UTC, in which timestamps are stored. */
  constructor(request: ColumnsRequest, context: EvalContext) {
    const { columnsInfo: columns, columnGroups } = request;
    if (columns.length === 0 || columns.length + columnGroups.length > columnsMax) {
      throw invalidAnalysis(`it must have between 1 and ${columnsMax} columns and indexes`);
    }
    checkColumnIds(columns, false);
    const decoder = new TableDecoder({ ...request, columns }, context);
    this.#decoder = decoder;
    this.columns = decoder.types.map(
      (type, index) => new ColumnDatum(type, decoder.column(index), context),
    );
  }

  load(key: Buffer, value: Buffer, start: number, end: number): void {
    this.#decoder.load(this.#pair.of(key, value, start, end));
    for (const column of this.columns) column.load();
  }
}

export function copyOf({ buffer, length }: DatumWriter): Buffer {
  return Buffer.from(buffer.subarray(0, length));
}

/** Times and durations are flattened to integers, and a decimal has the precision of its column. */
function encoderOf(type: FieldType, context: EvalContext): Encode {
  const plain = datumEncoderOf(type, context);
  const flagged = (flag: number, write: Encode): Encode => {
    return (writer, value) => {
      if (value === null) return plain(writer, value);
      writer.byte(flag);
      write(writer, value);
    };
  };
  switch (storedTypeOf(type)) {
    case "time":
      return flagged(datumFlags.uvarint, (writer, value) =>
        writer.uvarint(packTime(value as Time)),
      );
    case "duration":
      return flagged(datumFlags.varint, (writer, value) => {
        writer.varint(toInt(BigInt((value as Duration).microseconds) * 1000n));
      });
    case "decimal":
      if (type.flen <= 0 || type.flen > decimalDigitsMax || type.decimal < 0) return plain;
      return flagged(datumFlags.decimal, (writer, value) => {
        writer.raw(encodeDecimal(value as Decimal, type.flen, type.decimal));
      });
    default:
      return plain;
  }
}
