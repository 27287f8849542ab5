// hot path
// One column of a batch. A string is its offsets in the pairs' buffer. Any other value is a double that
// sorts as the value does: a decimal in units of the column's scale, and a time in units of its precision.

import { latin1Of } from "../codec/datum.ts";
import type { PairDecoder } from "../codec/pair-decoder.ts";
import { type Pairs, pairsMax, type Selection } from "../codec/pairs.ts";
import { type CellBounds, type CellRows, storedNull } from "../codec/row.ts";
import { recordPrefixBytes } from "../codec/table-key.ts";
import { isUnsigned } from "../codec/values.ts";
import type { EvalContext } from "../context.ts";
import { isHybrid } from "../expressions/typed.ts";
import { columnDecimal, compareDecimals, scaleMax, unitsAt } from "../types/decimal.ts";
import { decodeShortUnits } from "../types/decimal-codec.ts";
import { makeDuration } from "../types/duration.ts";
import {
  type EvalType,
  evalTypeOf,
  type FieldType,
  hasFlag,
  mysqlTypes,
} from "../types/field-type.ts";
import { fspMax, fspOf, unpackTimeWords } from "../types/time.ts";
import { timeZoneOf, utc } from "../types/time-zone.ts";
import type { Decimal, Duration, Int, Time, Value } from "../types/value.ts";

/** The start and end of a string that is NULL. A number that is NULL is NaN. */
export const nullStart = storedNull;

/** Decimals and times stay below this, so that a double can also lie halfway between two of them. */
const unitsMax = 2 ** 52 - 2;
/** Times count from 2020. With microseconds, those within 80 years of it fit. */
const epochSeconds = 2020 * 13 * 2 ** 22;

/** How a row's bytes become a number or offsets without an object between. */
type Form = "text" | "int" | "handle" | "decimal" | "time" | "double" | "other";

/** The rows that a column is read from. */
export interface ColumnSource {
  readonly pairs: Pairs;
  readonly cells: CellRows | null;
  readonly selected: Selection;
  /** Moves the decoder to a row and calls the column's `decode`. If that fails, it sets the row aside. */
  decodeAlone(column: BatchColumn, row: number): void;
}

/** Columns of numbers need their cells only while they are read. */
const sharedBounds: CellBounds = {
  starts: new Int32Array(pairsMax),
  ends: new Int32Array(pairsMax),
};
const noNumbers = new Float64Array(0);
const doubleBits = new DataView(new ArrayBuffer(8));

export class BatchColumn {
  readonly type: FieldType;
  readonly evalType: EvalType;
  readonly isText: boolean;
  /** The digits after the point that the numbers of a decimal or a time include. */
  readonly scale: number;
  readonly numbers: Float64Array;
  readonly starts: Int32Array;
  readonly ends: Int32Array;
  readonly #decodeValue: () => Value;
  readonly #cellId: number;
  readonly #form: Form;
  /** For a time, its units in a second and the microseconds in a unit. */
  readonly #unitsPerSecond: number;
  readonly #unitMicroseconds: number;

  /** Returns null if a batch cannot hold the column. */
  static of(decoder: PairDecoder, offset: number, context: EvalContext): BatchColumn | null {
    const type = decoder.types[offset];
    if (type === undefined || isHybrid(type) || type.tp === mysqlTypes.null) return null;
    const evalType = evalTypeOf(type);
    if (evalType === "json" || evalType === "vector") return null;
    if (evalType === "decimal" && (type.decimal < 0 || type.decimal > scaleMax)) return null;
    // A string in a key is not stored as its plain bytes.
    if (evalType === "string" && typeof decoder.placeOf(offset) !== "number") return null;
    return new BatchColumn(decoder, offset, context);
  }

  private constructor(decoder: PairDecoder, offset: number, context: EvalContext) {
    const type = decoder.types[offset] as FieldType;
    const place = decoder.placeOf(offset);
    this.type = type;
    this.evalType = evalTypeOf(type);
    const fsp = this.evalType === "time" ? fspOf(type.decimal) : 0;
    this.scale = this.evalType === "decimal" ? type.decimal : fsp;
    const isText = this.evalType === "string";
    this.isText = isText;
    this.numbers = isText ? noNumbers : new Float64Array(pairsMax);
    this.starts = isText ? new Int32Array(pairsMax) : sharedBounds.starts;
    this.ends = isText ? new Int32Array(pairsMax) : sharedBounds.ends;
    this.#decodeValue = decoder.column(offset);
    this.#cellId = typeof place === "number" ? place : 0;
    this.#form = typeof place === "number" ? formOf(type, context) : (place ?? "other");
    this.#unitsPerSecond = 10 ** fsp;
    this.#unitMicroseconds = 10 ** (fspMax - fsp);
  }

  isNull(row: number): boolean {
    return this.isText ? this.starts[row] === nullStart : Number.isNaN(this.numbers[row]);
  }

  setNull(row: number): void {
    if (this.isText) {
      this.starts[row] = nullStart;
      this.ends[row] = nullStart;
    } else this.numbers[row] = Number.NaN;
  }

  /** Reads the selected rows. A string of more than `textBytesMax` counts as unusual. */
  read(source: ColumnSource, textBytesMax: number): void {
    const { cells, pairs, selected } = source;
    const form = this.#form;
    if (cells === null || form === "other") {
      for (let index = 0; index < selected.count; index += 1)
        source.decodeAlone(this, selected.rows[index] as number);
      return;
    }
    if (form !== "handle") cells.find(this.#cellId, pairs, selected, this);
    if (form === "handle") this.#readHandles(source, cells);
    else if (form === "text") this.#readTexts(source, textBytesMax);
    else if (form === "int") this.#readInts(source);
    else if (form === "decimal") this.#readDecimals(source);
    else this.#readWords(source, form === "time");
  }

  // Each form has a loop of its own, in which no number is boxed. They leave unusual cells to `decode`.

  #readTexts(source: ColumnSource, textBytesMax: number): void {
    const { rows, count } = source.selected;
    const { starts, ends } = this;
    for (let index = 0; index < count; index += 1) {
      const row = rows[index] as number;
      const start = starts[row] as number;
      if (start === storedNull) ends[row] = nullStart;
      else if (start < 0 || (ends[row] as number) - start > textBytesMax)
        source.decodeAlone(this, row);
    }
  }

  #readInts(source: ColumnSource): void {
    const { rows, count } = source.selected;
    const { view } = source.pairs;
    const { starts, ends, numbers } = this;
    const isSigned = !isUnsigned(this.type);
    for (let index = 0; index < count; index += 1) {
      const row = rows[index] as number;
      const at = starts[row] as number;
      const length = at < 0 ? 0 : (ends[row] as number) - at;
      let int = Number.NaN;
      if (length === 4) int = isSigned ? view.getInt32(at, true) : view.getUint32(at, true);
      else if (length === 1) int = isSigned ? view.getInt8(at) : view.getUint8(at);
      else if (length === 2) int = isSigned ? view.getInt16(at, true) : view.getUint16(at, true);
      else if (length === 8) {
        const high = isSigned ? view.getInt32(at + 4, true) : view.getUint32(at + 4, true);
        int = high * 2 ** 32 + view.getUint32(at, true);
      }
      numbers[row] = int;
      if (!(Math.abs(int) <= Number.MAX_SAFE_INTEGER) && at !== storedNull)
        source.decodeAlone(this, row);
    }
  }

  #readHandles(source: ColumnSource, cells: CellRows): void {
    const { rows, count } = source.selected;
    const { keyStarts, valueStarts, view } = source.pairs;
    const min = hasFlag(this.type, "unsigned") ? 0 : -Number.MAX_SAFE_INTEGER;
    for (let index = 0; index < count; index += 1) {
      const row = rows[index] as number;
      const at = (keyStarts[row] as number) + recordPrefixBytes;
      const int =
        cells.has(row) && valueStarts[row] === at + 8
          ? (view.getInt32(at) ^ (1 << 31)) * 2 ** 32 + view.getUint32(at + 4)
          : Number.NaN;
      this.numbers[row] = int;
      if (!(int >= min && int <= Number.MAX_SAFE_INTEGER)) source.decodeAlone(this, row);
    }
  }

  #readDecimals(source: ColumnSource): void {
    const { rows, count } = source.selected;
    const { bytes } = source.pairs;
    const { starts, ends, numbers, scale } = this;
    for (let index = 0; index < count; index += 1) {
      const row = rows[index] as number;
      const at = starts[row] as number;
      const units = at < 0 ? Number.NaN : decodeShortUnits(bytes, at, ends[row] as number, scale);
      numbers[row] = units;
      if (!(Math.abs(units) < unitsMax) && at !== storedNull) source.decodeAlone(this, row);
    }
  }

  /** Reads times or doubles, whose cells have eight bytes. */
  #readWords(source: ColumnSource, isTime: boolean): void {
    const { rows, count } = source.selected;
    const { view } = source.pairs;
    const { starts, ends, numbers } = this;
    for (let index = 0; index < count; index += 1) {
      const row = rows[index] as number;
      const at = starts[row] as number;
      let number = Number.NaN;
      let isUsual = at === storedNull;
      if (at >= 0 && ends[row] === at + 8 && isTime) {
        const low = view.getInt32(at, true);
        const seconds = view.getUint32(at + 4, true) * 256 + (low >>> 24);
        number = this.#unitsOfTime(seconds, low & 0xff_ffff);
        isUsual = Math.floor(number) === number && Math.abs(number) < unitsMax;
      } else if (at >= 0 && ends[row] === at + 8) {
        // A positive double is stored with its sign bit set, and a negative one with all bits inverted.
        const high = view.getInt32(at);
        const mask = high < 0 ? 0 : -1;
        doubleBits.setInt32(0, high ^ (mask | (1 << 31)));
        doubleBits.setInt32(4, view.getInt32(at + 4) ^ mask);
        number = doubleBits.getFloat64(0);
        isUsual = Number.isFinite(number);
      }
      numbers[row] = number;
      if (!isUsual) source.decodeAlone(this, row);
    }
  }

  /**
   * Reads the column of the decoder's current pair, as the row path does. Returns false if the value has
   * no exact form here. Throws `SqlError` if the pair is damaged.
   */
  decode(row: number): boolean {
    const value = this.#decodeValue();
    if (value === null) {
      this.setNull(row);
      return true;
    }
    if (this.isText || typeof value === "bigint") return false;
    const number = this.positionOf(value);
    this.numbers[row] = number;
    if (typeof value === "number") return Number.isFinite(number);
    if (this.evalType === "decimal" && (value as Decimal).scale !== this.scale) return false;
    return Number.isInteger(number) && Math.abs(number) < unitsMax;
  }

  /**
   * Returns a number that compares with the column's numbers as the value does with its values, or NaN
   * if there is none. The value has the column's type, which is not a string.
   */
  positionOf(value: NonNullable<Value>): number {
    switch (this.evalType) {
      case "decimal": {
        const units = unitsAt(value as Decimal, this.scale);
        return Number(units) + compareDecimals(value as Decimal, { units, scale: this.scale }) / 2;
      }
      case "time": {
        const { year, month, day, hour, minute, second, microsecond } = value as Time;
        const seconds =
          (((year * 13 + month) * 32 + day) * 32 + hour) * 4096 + minute * 64 + second;
        return seconds >= 0 && seconds < 2 ** 40
          ? this.#unitsOfTime(seconds, microsecond)
          : Number.NaN;
      }
      case "duration":
        return (value as Duration).microseconds;
      default:
        return Number(value as Int);
    }
  }

  /** `seconds` is the upper 40 bits of a packed time. */
  #unitsOfTime(seconds: number, microsecond: number): number {
    if (microsecond >= 1e6) return Number.NaN;
    const whole = (seconds - epochSeconds) * this.#unitsPerSecond;
    if (microsecond === 0) return whole;
    const units = Math.floor(microsecond / this.#unitMicroseconds);
    return whole + units + (units * this.#unitMicroseconds === microsecond ? 0 : 0.5);
  }

  /** Returns the value that the row path would have decoded. */
  valueAt(row: number, pairs: Pairs): Value {
    if (this.isNull(row)) return null;
    if (!this.isText) return this.valueOfNumber(this.numbers[row] as number);
    return latin1Of(pairs.bytes, this.starts[row] as number, this.ends[row] as number);
  }

  /** Returns the value that one of the column's numbers stands for. */
  valueOfNumber(number: number): NonNullable<Value> {
    switch (this.evalType) {
      case "decimal":
        return columnDecimal({ units: number, scale: this.scale }, this.type.flen);
      case "time": {
        const perSecond = this.#unitsPerSecond;
        const units = perSecond === 1 ? 0 : ((number % perSecond) + perSecond) % perSecond;
        const seconds = (number - units) / perSecond + epochSeconds;
        const low = (seconds << 24) | (units * this.#unitMicroseconds);
        return unpackTimeWords(Math.floor(seconds / 256), low, this.type.tp, this.scale);
      }
      case "duration":
        return makeDuration(number, this.type.decimal);
      default:
        return number;
    }
  }
}

function formOf(type: FieldType, context: EvalContext): Form {
  switch (evalTypeOf(type)) {
    case "string":
      return "text";
    case "int":
      return "int";
    case "decimal":
      return "decimal";
    case "real":
      return type.tp === mysqlTypes.double ? "double" : "other";
    case "time":
      return type.tp !== mysqlTypes.timestamp || timeZoneOf(context) === utc ? "time" : "other";
    default:
      return "other";
  }
}
