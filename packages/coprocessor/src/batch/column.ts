// hot path
// One column of a batch. A string is its offsets in the pairs' buffer. Any other value is a double that
// sorts as the value does: a decimal in units of the column's scale, and a time in units of its precision.

import { latin1Of } from "../codec/datum.ts";
import type { PairDecoder } from "../codec/pair-decoder.ts";
import { type Pairs, pairsMax } from "../codec/pairs.ts";
import { absent, type CellRow } from "../codec/row.ts";
import { int32At, isUnsigned, signedCell, unsignedCell } from "../codec/values.ts";
import type { EvalContext } from "../context.ts";
import { isHybrid } from "../expressions/typed.ts";
import { compareDecimals, scaleMax, unitsAt } from "../types/decimal.ts";
import { decodeShortUnits } from "../types/decimal-codec.ts";
import { makeDuration } from "../types/duration.ts";
import { type EvalType, evalTypeOf, type FieldType, mysqlTypes } from "../types/field-type.ts";
import { fspMax, fspOf, unpackTimeWords } from "../types/time.ts";
import { timeZoneOf, utc } from "../types/time-zone.ts";
import type { Decimal, Duration, Int, Time, Value } from "../types/value.ts";

/** The start of a string that is NULL. A number that is NULL is NaN. */
export const nullStart = -1;

/** Decimals and times stay below this, so that a double can also lie halfway between two of them. */
const unitsMax = 2 ** 52 - 2;
/** Times count from 2020. With microseconds, those within 80 years of it fit. */
const epochSeconds = 2020 * 13 * 2 ** 22;

/** How a cell becomes a number or offsets without an object between. */
const forms = {
  other: 0,
  text: 1,
  signed: 2,
  unsigned: 3,
  decimal: 4,
  time: 5,
  double: 6,
} as const;

const noNumbers = new Float64Array(0);
const noOffsets = new Int32Array(0);
const doubleBits = new DataView(new ArrayBuffer(8));

export class BatchColumn {
  readonly type: FieldType;
  readonly evalType: EvalType;
  /** The digits after the point that the numbers of a decimal or a time include. */
  readonly scale: number;
  readonly numbers: Float64Array;
  readonly starts: Int32Array;
  readonly ends: Int32Array;
  readonly #decode: () => Value;
  readonly #cellId: number;
  readonly #form: number;
  /** For a time, its units in a second and the microseconds in a unit. */
  readonly #unitsPerSecond: number;
  readonly #unitMicroseconds: number;
  #position = absent;

  /** Returns null if a batch cannot hold the column. */
  static of(decoder: PairDecoder, offset: number, context: EvalContext): BatchColumn | null {
    const type = decoder.types[offset];
    if (type === undefined || isHybrid(type) || type.tp === mysqlTypes.null) return null;
    const evalType = evalTypeOf(type);
    if (evalType === "json" || evalType === "vector") return null;
    if (evalType === "decimal" && (type.decimal < 0 || type.decimal > scaleMax)) return null;
    // A string in a key is not stored as its plain bytes.
    if (evalType === "string" && decoder.cellIdOf(offset) === null) return null;
    return new BatchColumn(decoder, offset, context);
  }

  private constructor(decoder: PairDecoder, offset: number, context: EvalContext) {
    const type = decoder.types[offset] as FieldType;
    const cellId = decoder.cellIdOf(offset);
    this.type = type;
    this.evalType = evalTypeOf(type);
    const fsp = this.evalType === "time" ? fspOf(type.decimal) : 0;
    this.scale = this.evalType === "decimal" ? type.decimal : fsp;
    const isText = this.evalType === "string";
    this.numbers = isText ? noNumbers : new Float64Array(pairsMax);
    this.starts = isText ? new Int32Array(pairsMax) : noOffsets;
    this.ends = isText ? new Int32Array(pairsMax) : noOffsets;
    this.#decode = decoder.column(offset);
    this.#cellId = cellId ?? 0;
    this.#form = cellId === null ? forms.other : formOf(type, context);
    this.#unitsPerSecond = 10 ** fsp;
    this.#unitMicroseconds = 10 ** (fspMax - fsp);
  }

  get isText(): boolean {
    return this.#form === forms.text;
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

  /**
   * Reads the column of the decoder's current pair. Returns false if the value has no exact form here, or
   * is a string that is too long. Throws `SqlError` if the pair is damaged.
   */
  read(row: number, cells: CellRow | null, textBytesMax: number): boolean {
    if (cells === null || this.#form === forms.other) return this.#readValue(row);
    this.#position = cells.find(this.#cellId, this.#position);
    if (this.#position < 0) return this.#readValue(row);
    const { buffer, start, end } = cells;
    if (this.#form === forms.text) {
      this.starts[row] = start;
      this.ends[row] = end;
      return end - start <= textBytesMax;
    }
    if (this.#form > forms.unsigned) return this.#readScaled(row, cells) || this.#readValue(row);
    const int =
      this.#form === forms.signed
        ? signedCell(buffer, start, end)
        : unsignedCell(buffer, start, end);
    if (typeof int !== "number") return false;
    this.numbers[row] = int;
    return true;
  }

  /** Returns false unless the cell has its usual form. */
  #readScaled(row: number, { buffer, start, end }: CellRow): boolean {
    if (this.#form === forms.decimal) {
      const units = decodeShortUnits(buffer, start, end, this.scale);
      this.numbers[row] = units;
      return Math.abs(units) < unitsMax;
    }
    if (end - start !== 8) return false;
    if (this.#form === forms.time) {
      const low = int32At(buffer, start);
      const seconds = (int32At(buffer, start + 4) >>> 0) * 256 + (low >>> 24);
      const units = this.#unitsOfTime(seconds, low & 0xff_ffff);
      this.numbers[row] = units;
      return Number.isInteger(units) && Math.abs(units) < unitsMax;
    }
    // A positive double is stored with its sign bit set, and a negative one with all bits inverted.
    const isPositive = (buffer[start] as number) >= 0x80;
    const mask = isPositive ? 0 : -1;
    doubleBits.setInt32(0, int32At(buffer, start) ^ (isPositive ? 0x80 : mask), true);
    doubleBits.setInt32(4, int32At(buffer, start + 4) ^ mask, true);
    const real = doubleBits.getFloat64(0);
    this.numbers[row] = real;
    return Number.isFinite(real);
  }

  #readValue(row: number): boolean {
    const value = this.#decode();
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
        return { units: number, scale: this.scale };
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

function formOf(type: FieldType, context: EvalContext): number {
  switch (evalTypeOf(type)) {
    case "string":
      return forms.text;
    case "int":
      return isUnsigned(type) ? forms.unsigned : forms.signed;
    case "decimal":
      return forms.decimal;
    case "real":
      return type.tp === mysqlTypes.double ? forms.double : forms.other;
    case "time":
      return type.tp !== mysqlTypes.timestamp || timeZoneOf(context) === utc
        ? forms.time
        : forms.other;
    default:
      return forms.other;
  }
}
