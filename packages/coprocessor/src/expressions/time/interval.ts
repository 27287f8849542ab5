// The INTERVAL of DATE_ADD and DATE_SUB: its units, and how each type of value is read.

import type { EvalContext } from "../../context.ts";
import { formatDecimal, parseDecimal, roundDecimal, shownDecimal } from "../../types/decimal.ts";
import { clampInt, fitsInt, truncatedValue } from "../../types/int.ts";
import { trimSpace } from "../../types/number-text.ts";
import { formatReal } from "../../types/real.ts";
import { type Invalid, incorrect, truncatedTime } from "../../types/time-check.ts";
import type { Bytes, Decimal, Values } from "../../types/value.ts";
import type { Call } from "../call.ts";
import type { Evaluate } from "../expression.ts";
import { malformed, mapValue } from "../typed.ts";

export interface Interval {
  readonly months: number;
  readonly days: number;
  /** Has the sign of `days`. */
  readonly microseconds: number;
  /** A date is moved by what could be read of an invalid interval. A duration becomes NULL. */
  readonly invalid: Invalid | undefined;
}

export interface Unit {
  readonly name: string;
  /** The size of each field, from the largest, in months or in microseconds. */
  readonly sizes: readonly number[];
  readonly countsMonths: boolean;
  readonly hasClock: boolean;
}

export const microsecondsPerDay = 86_400e6;

const clockFields = ["DAY", "HOUR", "MINUTE", "SECOND", "MICROSECOND"];
const clockSizes = [microsecondsPerDay, 3600e6, 60e6, 1e6, 1];
const monthSizes = { YEAR: [12], QUARTER: [3], MONTH: [1], YEAR_MONTH: [12, 1] };

const units: readonly Unit[] = [
  ...Object.entries(monthSizes).map(([name, sizes]) => ({
    name,
    sizes,
    countsMonths: true,
    hasClock: false,
  })),
  { name: "WEEK", sizes: [7 * microsecondsPerDay], countsMonths: false, hasClock: false },
  ...clockFields.flatMap((first, start) =>
    clockFields.slice(start).map((last, extra) => ({
      name: extra === 0 ? first : `${first}_${last}`,
      sizes: clockSizes.slice(start, start + extra + 1),
      countsMonths: false,
      hasClock: last !== "DAY",
    })),
  ),
];

export function unitOf(call: Call): Unit {
  const name = call.arg(2).isConstant ? call.arg(2).as("string")([])?.toUpperCase() : undefined;
  const unit = units.find((candidate) => candidate.name === name);
  if (unit === undefined) throw malformed("the unit of an interval is not a known constant");
  return unit;
}

function intervalOf(total: bigint, unit: Unit, invalid: Invalid | undefined): Interval {
  if (unit.countsMonths) return { months: Number(total), days: 0, microseconds: 0, invalid };
  const day = BigInt(microsecondsPerDay);
  return { months: 0, days: Number(total / day), microseconds: Number(total % day), invalid };
}

function wrap(value: bigint): bigint {
  return BigInt.asIntN(64, value);
}

/** TiDB turns weeks into days, and quarters into months, in 64 bits. */
function sizeOfCount(count: bigint, { name, sizes }: Unit): bigint {
  if (name === "WEEK") return wrap(7n * count) * BigInt(microsecondsPerDay);
  return name === "QUARTER" ? wrap(3n * count) : count * BigInt(sizes[0] ?? 0);
}

/** Digits with an optional sign. A value that is far out of range is not read exactly. */
function countOf(digits: string): bigint {
  return BigInt(digits.replace(/^([+-]?)0*(\d{1,20})\d*$/, "$1$2"));
}

/** Reads a number, whose fraction counts only for seconds and is otherwise rounded. */
function parseSingle(text: string, unit: Unit): Interval {
  // A real may be infinite or NaN.
  if (!/\d/.test(text)) return intervalOf(0n, unit, incorrect("datetime", text));
  const [whole = "", fraction] = text.split(".", 2);
  const exact = countOf(whole);
  const count = BigInt(clampInt(exact, false));
  const sign = text.startsWith("-") ? -1n : 1n;
  const invalid = count === exact ? undefined : incorrect("datetime", text);
  if (fraction === undefined) return intervalOf(sizeOfCount(count, unit), unit, invalid);
  const millionths = BigInt(fraction.slice(0, 6).padEnd(6, "0"));
  if (unit.name === "SECOND")
    return intervalOf(sizeOfCount(count, unit) + sign * millionths, unit, invalid);
  const rounded = millionths >= 500_000n ? count + sign : count;
  return intervalOf(sizeOfCount(rounded, unit), unit, invalid ?? truncatedTime("INTEGER", text));
}

/** TiDB adds up the seconds and then the nanoseconds in 64 bits, so a huge field wraps around. */
function microsecondsOfFields(counts: ReadonlyMap<number, bigint>): bigint {
  const [days = 0n, hours = 0n, minutes = 0n, seconds = 0n, microseconds = 0n] = clockSizes.map(
    (size) => counts.get(size),
  );
  const clock = wrap(hours * 3600n + minutes * 60n + seconds);
  const nanoseconds = wrap((clock % 86_400n) * 1_000_000_000n + microseconds * 1000n);
  const rounded = (nanoseconds + (nanoseconds < 0n ? -500n : 500n)) / 1000n;
  return wrap(days + clock / 86_400n) * BigInt(microsecondsPerDay) + rounded;
}

/** Reads numbers with any separators. If there are too few, the largest fields are missing. */
function parseCompound(text: Bytes, unit: Unit): Interval {
  const fields: string[] = [];
  for (const [digits] of text.matchAll(/\d+/g)) {
    if (fields.push(digits) > unit.sizes.length)
      return intervalOf(0n, unit, incorrect("datetime", text));
  }
  const sign = trimSpace(text).startsWith("-") ? -1n : 1n;
  const counts = new Map<number, bigint>();
  let invalid: Invalid | undefined;
  for (const [index, size] of unit.sizes.slice(unit.sizes.length - fields.length).entries()) {
    const digits = fields[index] ?? "";
    const count = sign * countOf(size === 1 && !unit.countsMonths ? digits.padEnd(6, "0") : digits);
    if (!fitsInt(count, false)) invalid = incorrect("datetime", text);
    counts.set(size, BigInt(clampInt(count, false)));
  }
  const total = unit.countsMonths
    ? 12n * (counts.get(12) ?? 0n) + (counts.get(1) ?? 0n)
    : microsecondsOfFields(counts);
  return intervalOf(total, unit, invalid);
}

function textOfString(text: Bytes, unit: Unit, context: EvalContext): Bytes {
  if (unit.sizes.length > 1) return text;
  if (unit.name === "SECOND") {
    const { value, problem } = parseDecimal(text);
    if (problem !== undefined) truncatedValue(context, "DECIMAL", text);
    return formatDecimal(value);
  }
  const trimmed = trimSpace(text);
  const digits = /^[+-]?\d+/.exec(trimmed)?.[0] ?? "0";
  if (digits !== trimmed) truncatedValue(context, "DECIMAL", trimmed);
  return digits;
}

function textOfDecimal(value: Decimal, unit: Unit, context: EvalContext): string {
  if (unit.sizes.length > 1 || unit.name === "SECOND") return formatDecimal(shownDecimal(value));
  const count = roundDecimal(value, 0).units;
  if (!fitsInt(count, false))
    truncatedValue(context, "DECIMAL", formatDecimal(shownDecimal(value)));
  return String(clampInt(count, false));
}

export type IntervalType = "int" | "real" | "decimal" | "string";

/** Evaluates the second argument of a call. */
export function intervalReader(call: Call, type: IntervalType, unit: Unit): Evaluate<Interval> {
  const { context } = call;
  const parse = unit.sizes.length > 1 ? parseCompound : parseSingle;

  // An interval is usually the same in every row, so the last is kept unless it caused a warning.
  function reader<Type extends IntervalType>(
    from: Type,
    textOf: (value: Values[Type]) => Bytes,
  ): Evaluate<Interval> {
    let last: { value: Values[Type]; interval: Interval } | undefined;
    return mapValue(call.arg(1).as(from), (value) => {
      if (last?.value === value) return last.interval;
      const { warningCount } = context;
      const interval = parse(textOf(value), unit);
      if (context.warningCount === warningCount) last = { value, interval };
      return interval;
    });
  }

  if (type === "int") return reader(type, String);
  if (type === "string") return reader(type, (text) => textOfString(text, unit, context));
  if (type === "decimal") return reader(type, (value) => textOfDecimal(value, unit, context));
  const { decimal } = call.arg(1).type;
  const isFixed = decimal >= 0 && decimal <= 100;
  return reader(type, (value) =>
    isFixed && Math.abs(value) < 1e21 ? value.toFixed(decimal) : formatReal(value),
  );
}
