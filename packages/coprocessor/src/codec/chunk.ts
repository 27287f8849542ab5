// Encodes result rows. The default encoding is each row's datums. The chunk encoding is TiDB's memory
// layout, column by column: the counts of rows and of NULLs, a bitmap of the values that are not NULL if
// any is, offsets if the values vary in length, and the values.

import { OverBudget } from "../budget.ts";
import type { EvalContext } from "../context.ts";
import { storedTypeOf } from "../expressions/typed.ts";
import { chunkDecimalLength, writeChunkDecimal } from "../types/decimal-codec.ts";
import { nanosecondsOf } from "../types/duration.ts";
import { type FieldType, mysqlTypes } from "../types/field-type.ts";
import { writeChunkTime } from "../types/time.ts";
import { encodeUtf8 } from "../types/utf8.ts";
import type { Bytes, Decimal, Duration, Int, Json, Row, Time, Value } from "../types/value.ts";
import { encodeVector } from "../types/vector.ts";
import { DatumWriter } from "./datum.ts";
import { datumEncoderOf, type Encode } from "./values.ts";

export interface OutputColumn {
  /** The column's place in the rows that are added. */
  readonly offset: number;
  readonly type: FieldType;
}

export interface ChunkEncoder {
  /** Returns the bytes that the chunk has so far, or nearly. */
  add(row: Row): number;
  /** Returns the chunk and starts another. */
  take(): Buffer;
}

/** One row can repeat a large column many times, so it is checked after each. */
function checkRow(bytes: number, { budget }: EvalContext): void {
  const { outputRowBytesMax } = budget.limits;
  if (bytes > outputRowBytesMax) throw new OverBudget("a row of the result", outputRowBytesMax);
}

export function createDefaultEncoder(
  columns: readonly OutputColumn[],
  context: EvalContext,
): ChunkEncoder {
  const writer = new DatumWriter();
  const encoders = columns.map(({ offset, type }) => ({
    offset,
    encode: datumEncoderOf(type, context),
  }));
  return {
    add(row) {
      const start = writer.length;
      for (const { offset, encode } of encoders) {
        encode(writer, row[offset] ?? null);
        checkRow(writer.length - start, context);
      }
      return writer.length;
    },
    take: () => writer.take(),
  };
}

export function createColumnarEncoder(
  columns: readonly OutputColumn[],
  context: EvalContext,
): ChunkEncoder {
  const builders = columns.map((column) => new ColumnBuilder(column));
  let bytes = 0;
  return {
    add(row) {
      const start = bytes;
      for (const builder of builders) {
        bytes += builder.add(row);
        checkRow(bytes - start, context);
      }
      return bytes;
    },
    take() {
      bytes = 0;
      return Buffer.concat(builders.flatMap((builder) => builder.take()));
    },
  };
}

class ColumnBuilder {
  private readonly offset: number;
  private readonly layout: Layout;
  private readonly data = new DatumWriter();
  private readonly ends = new DatumWriter();
  private nullRows: number[] = [];
  private rows = 0;

  constructor({ offset, type }: OutputColumn) {
    this.offset = offset;
    this.layout = layoutOf(type);
  }

  /** Returns the bytes that it has added. */
  add(row: Row): number {
    const { data, ends, layout } = this;
    const before = data.length + ends.length;
    const value = row[this.offset] ?? null;
    if (value === null) {
      this.nullRows.push(this.rows);
      for (let index = 0; index < layout.width; index += 1) data.byte(0);
    } else {
      layout.write(data, value);
    }
    if (layout.width === varying) ends.littleEndian(data.length);
    this.rows += 1;
    return data.length + ends.length - before;
  }

  /** The parts are valid until the next call of `add`. */
  take(): Buffer[] {
    const { data, ends, nullRows, rows } = this;
    const bitmapEnd = 8 + (nullRows.length > 0 ? Math.ceil(rows / 8) : 0);
    const head = Buffer.allocUnsafe(bitmapEnd + (this.layout.width === varying ? 8 : 0)).fill(0);
    head.writeUInt32LE(rows, 0);
    head.writeUInt32LE(nullRows.length, 4);
    if (nullRows.length > 0) {
      head.fill(0xff, 8, bitmapEnd);
      // TiDB counts the set bits of whole bytes, so those after the last row must be clear.
      head[bitmapEnd - 1] = 0xff >> (-rows & 7);
      for (const row of nullRows)
        head[8 + (row >> 3)] = (head[8 + (row >> 3)] as number) ^ (1 << (row & 7));
    }
    const parts = [
      head,
      ends.buffer.subarray(0, ends.length),
      data.buffer.subarray(0, data.length),
    ];
    this.nullRows = [];
    this.rows = 0;
    data.length = 0;
    ends.length = 0;
    return parts;
  }
}

interface Layout {
  /** The bytes of each value, or `varying`. */
  readonly width: number;
  readonly write: Encode;
}

const varying = 0;

function fixed<Type extends Value>(
  width: number,
  write: (value: Type, buffer: Buffer, offset: number) => void,
): Layout {
  return {
    width,
    write(writer, value) {
      const offset = writer.reserve(width);
      write(value as Type, writer.buffer, offset);
    },
  };
}

/** An ENUM or SET is its number followed by its name. */
function named(nameOf: (number: Int) => Bytes): Layout {
  return {
    width: varying,
    write(writer, value) {
      writer.littleEndian(value as Int);
      writer.latin1(nameOf(value as Int));
    },
  };
}

/** A BIT is as many big-endian bytes as its type's length needs. */
function bitLayout({ flen }: FieldType): Layout {
  const length = flen > 0 && flen < 64 ? Math.ceil(flen / 8) : 8;
  return {
    width: varying,
    write(writer, value) {
      writer.uint(value as Int);
      writer.buffer.copyWithin(writer.length - 8, writer.length - length, writer.length);
      writer.length -= 8 - length;
    },
  };
}

function layoutOf(type: FieldType): Layout {
  const names = type.elems.map(encodeUtf8);
  if (type.tp === mysqlTypes.enum) return named((number) => names[Number(number) - 1] ?? "");
  if (type.tp === mysqlTypes.set) {
    return named((bits) => names.filter((_, bit) => (BigInt(bits) >> BigInt(bit)) & 1n).join(","));
  }
  if (type.tp === mysqlTypes.bit) return bitLayout(type);
  switch (storedTypeOf(type)) {
    case "int":
      return { width: 8, write: (writer, value) => writer.littleEndian(value as Int) };
    case "real":
      return type.tp === mysqlTypes.float
        ? fixed<number>(4, (value, buffer, offset) => buffer.writeFloatLE(value, offset))
        : fixed<number>(8, (value, buffer, offset) => buffer.writeDoubleLE(value, offset));
    case "decimal":
      return fixed<Decimal>(chunkDecimalLength, writeChunkDecimal);
    case "time":
      return fixed<Time>(8, writeChunkTime);
    case "duration":
      return {
        width: 8,
        write: (writer, value) => writer.littleEndian(nanosecondsOf(value as Duration)),
      };
    case "string":
      return { width: varying, write: (writer, value) => writer.latin1(value as Bytes) };
    case "json":
      return {
        width: varying,
        write(writer, value) {
          writer.byte((value as Json).typeCode);
          writer.raw((value as Json).bytes);
        },
      };
    case "vector":
      return {
        width: varying,
        write: (writer, value) => writer.raw(encodeVector(value as Float32Array)),
      };
  }
}
