// The representation of SQL values. All are immutable, and NULL is `null`.

/**
 * An integer with its mathematical value, so an unsigned one is never negative. It is a number if that
 * is a safe integer other than -0, and only otherwise a bigint, so `===` and `<` compare any two.
 */
export type Int = number | bigint;

/**
 * The bytes of a SQL string, one per character, as Node's `latin1` encoding gives them. Such strings
 * compare bytewise, work as keys of a Map, and can hold invalid UTF-8.
 */
export type Bytes = string;

/** The exact number `units / 10 ** scale`. */
export interface Decimal {
  readonly units: Int;
  readonly scale: number;
  /** The digits after the point to show, if a division has computed more. */
  readonly resultScale?: number;
  /** A product prints at most 31 digits after the point, although arithmetic uses up to 36. */
  readonly printedScale?: number;
  /** The sign of a product whose digits all lie beyond those 36. TiDB does not take it for zero. */
  readonly residue?: number;
  /** The digits before the point that TiDB counts, with any leading zeros. */
  readonly countedDigits?: number;
}

/** A DATE, DATETIME or TIMESTAMP, in the request's time zone. Any part may be zero. */
export interface Time {
  readonly year: number;
  readonly month: number;
  readonly day: number;
  readonly hour: number;
  readonly minute: number;
  readonly second: number;
  readonly microsecond: number;
  /** `mysqlTypes.date`, `datetime` or `timestamp`. */
  readonly tp: number;
  /** The digits after the point of the seconds. */
  readonly fsp: number;
}

/** A value of MySQL's TIME type. */
export interface Duration {
  readonly microseconds: number;
  readonly fsp: number;
}

/** A document in TiDB's binary JSON format. */
export interface Json {
  readonly typeCode: number;
  readonly bytes: Buffer;
}

export interface Values {
  readonly int: Int;
  readonly real: number;
  readonly decimal: Decimal;
  readonly string: Bytes;
  readonly time: Time;
  readonly duration: Duration;
  readonly json: Json;
  readonly vector: Float32Array;
}

/** A value does not carry its type, which the `FieldType` of its column or expression gives. */
export type Value = Values[keyof Values] | null;

/** The values of a row's columns. A BIT, ENUM or SET column holds its number, as an `Int`. */
export type Row = readonly Value[];

const safeMax = BigInt(Number.MAX_SAFE_INTEGER);

export function toInt(value: bigint): Int {
  return value <= safeMax && value >= -safeMax ? Number(value) : value;
}
