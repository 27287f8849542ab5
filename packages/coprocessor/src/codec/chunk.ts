// Encodes result rows. The default encoding is each row's datums. The chunk encoding is TiDB's memory
// layout, column by column: the counts of rows and of NULLs, a bitmap of the values that are not NULL if
// any is, offsets if the values vary in length, and the values.

import type { BatchColumn } from "../batch/column.ts";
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
import { DatumWriter, datumFlags } from "./datum.ts";
import type { Pairs } from "./pairs.ts";
import { datumEncoderOf, type Encode } from "./values.ts";

export interface OutputColumn {
  /** The column's place in the rows that are added. */
  readonly offset: number;
  readonly type: FieldType;
}

export interface ChunkEncoder {
  /** The memory of its buffers, which it keeps for the next chunk. */
  readonly heldBytes: number;
  /** Returns the bytes that the chunk has so far, or nearly. */
  add(row: Row): number;
  /** Like `add`, for a row of a batch, with a source for each column. Strings are copied as bytes. */
  addFrom(sources: readonly BatchColumn[], row: number, pairs: Pairs): number;
  /** Appends the chunk to `target` and starts another. */
  moveTo(target: DatumWriter): void;
}

/** One row can repeat a large column many times, so it is checked after each. */
function checkRow(bytes: number, { budget }: EvalContext): void {
  const { outputRowBytesMax } = budget.limits;
  if (bytes > outputRowBytesMax) throw new OverBudget("a row of the result", outputRowBytesMax);
}

export class DefaultEncoder implements ChunkEncoder {
  private readonly context: EvalContext;
  private readonly writer = new DatumWriter();
  private readonly encoders: readonly { readonly offset: number; readonly encode: Encode }[];

  constructor(columns: readonly OutputColumn[], context: EvalContext) {
    this.context = context;
    this.encoders = columns.map(({ offset, type }) => ({
      offset,
      encode: datumEncoderOf(type, context),
    }));
  }

  get heldBytes(): number {
    return this.writer.buffer.length;
  }

  add(row: Row): number {
    const { writer } = this;
    const start = writer.length;
    for (const { offset, encode } of this.encoders) {
      encode(writer, row[offset] ?? null);
      checkRow(writer.length - start, this.context);
    }
    return writer.length;
  }

  addFrom(sources: readonly BatchColumn[], row: number, pairs: Pairs): number {
    const { writer } = this;
    const start = writer.length;
    let index = 0;
    for (const { encode } of this.encoders) {
      const source = sources[index++] as BatchColumn;
      if (source.isText && !source.isNull(row)) {
        const from = source.starts[row] as number;
        const to = source.ends[row] as number;
        writer.byte(datumFlags.compactBytes);
        writer.varint(to - from);
        writer.copy(pairs, from, to);
      } else encode(writer, source.valueAt(row, pairs));
      checkRow(writer.length - start, this.context);
    }
    return writer.length;
  }

  moveTo(target: DatumWriter): void {
    this.writer.moveTo(target);
  }
}

export class ColumnarEncoder implements ChunkEncoder {
  private readonly context: EvalContext;
  private readonly builders: readonly ColumnBuilder[];
  private bytes = 0;

  constructor(columns: readonly OutputColumn[], context: EvalContext) {
    this.context = context;
    this.builders = columns.map((column) => new ColumnBuilder(column));
  }

  get heldBytes(): number {
    return this.builders.reduce((sum, builder) => sum + builder.heldBytes, 0);
  }

  add(row: Row): number {
    let added = 0;
    for (const builder of this.builders) {
      added += builder.add(row[builder.offset] ?? null);
      checkRow(added, this.context);
    }
    this.bytes += added;
    return this.bytes;
  }

  addFrom(sources: readonly BatchColumn[], row: number, pairs: Pairs): number {
    let added = 0;
    let index = 0;
    for (const builder of this.builders) {
      const source = sources[index++] as BatchColumn;
      added +=
        source.isText && !source.isNull(row)
          ? builder.addText(pairs, source.starts[row] as number, source.ends[row] as number)
          : builder.add(source.valueAt(row, pairs));
      checkRow(added, this.context);
    }
    this.bytes += added;
    return this.bytes;
  }

  moveTo(target: DatumWriter): void {
    target.expect(this.builders.reduce((sum, builder) => sum + builder.headBytes, this.bytes));
    for (const builder of this.builders) builder.moveTo(target);
    this.bytes = 0;
  }
}

class ColumnBuilder {
  readonly offset: number;
  private readonly layout: Layout;
  private readonly data = new DatumWriter();
  private readonly ends = new DatumWriter();
  private readonly nullRows: number[] = [];
  private rows = 0;

  constructor({ offset, type }: OutputColumn) {
    this.offset = offset;
    this.layout = layoutOf(type);
  }

  get heldBytes(): number {
    return this.data.buffer.length + this.ends.buffer.length;
  }

  /** The bytes of the counts, the bitmap and the first offset. */
  get headBytes(): number {
    return 8 + this.bitmapBytes + (this.layout.width === varying ? 8 : 0);
  }

  private get bitmapBytes(): number {
    return this.nullRows.length > 0 ? Math.ceil(this.rows / 8) : 0;
  }

  /** Returns the bytes that it has added. */
  add(value: Value): number {
    const { data, ends, layout } = this;
    const before = data.length + ends.length;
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

  addText(pairs: Pairs, start: number, end: number): number {
    this.data.copy(pairs, start, end);
    this.ends.littleEndian(this.data.length);
    this.rows += 1;
    return end - start + 8;
  }

  moveTo(target: DatumWriter): void {
    const { bitmapBytes, nullRows, rows } = this;
    target.littleEndian(nullRows.length * 2 ** 32 + rows);
    if (bitmapBytes > 0) {
      const at = target.reserve(bitmapBytes);
      const { buffer } = target;
      buffer.fill(0xff, at, at + bitmapBytes);
      // TiDB counts the set bits of whole bytes, so those after the last row must be clear.
      buffer[at + bitmapBytes - 1] = 0xff >> (-rows & 7);
      for (const row of nullRows)
        buffer[at + (row >> 3)] = (buffer[at + (row >> 3)] as number) ^ (1 << (row & 7));
      nullRows.length = 0;
    }
    if (this.layout.width === varying) target.littleEndian(0);
    this.ends.moveTo(target);
    this.data.moveTo(target);
    this.rows = 0;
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
