// DATE_ADD and DATE_SUB, for every type of date and of interval.

import type { EvalContext } from "../../context.ts";
import { unitsAt } from "../../types/decimal.ts";
import { durationMaxMicroseconds, makeDuration } from "../../types/duration.ts";
import { mysqlTypes } from "../../types/field-type.ts";
import { fitsInt, outOfRange, remainderOf, signedMin, wrapInt } from "../../types/int.ts";
import {
  formatTime,
  fspMax,
  hasZeroInDate,
  makeTime,
  timeOfWallSeconds,
  withType,
} from "../../types/time.ts";
import { daysInMonth, secondsPerDay } from "../../types/time-calendar.ts";
import {
  exactInstant,
  fieldOverflow,
  Invalid,
  incorrect,
  orNull,
  reject,
  type TimeRules,
  timeRulesOf,
} from "../../types/time-check.ts";
import { isDateOnly, parseTime, timeOfNumber, withMicrosecond } from "../../types/time-parse.ts";
import { utc } from "../../types/time-zone.ts";
import { type Bytes, type Decimal, type Int, type Time, toInt } from "../../types/value.ts";
import { type Call, type FunctionTable, returning, type SqlFunction } from "../call.ts";
import type { Evaluate } from "../expression.ts";
import { mapValue } from "../typed.ts";
import { todayAt } from "./casts.ts";
import {
  type Interval,
  type IntervalType,
  intervalReader,
  microsecondsPerDay,
  type Unit,
  unitOf,
} from "./interval.ts";

type Sign = 1 | -1;

/** A longer interval overflows, whatever the date. */
const countMax = 3_650_000;

function addMonths(time: Time, count: number): Time {
  const months = time.year * 12 + time.month - 1 + count;
  const year = Math.floor(months / 12);
  const month = months - year * 12 + 1;
  const day = Math.min(time.day, daysInMonth(year, month));
  return makeTime(
    year,
    month,
    day,
    time.hour,
    time.minute,
    time.second,
    time.microsecond,
    time.tp,
    time.fsp,
  );
}

/** The arithmetic is on the wall clock, so daylight saving plays no part. */
function move(
  time: Time,
  interval: Interval,
  sign: Sign,
  { tp, fsp }: Pick<Time, "tp" | "fsp">,
): Time | Invalid {
  const start = exactInstant(time, utc);
  if (start instanceof Invalid) return start;
  if (Math.abs(interval.days) > countMax || Math.abs(interval.months) > countMax)
    return fieldOverflow("datetime");
  const microseconds = time.microsecond + sign * interval.microseconds;
  const carry = Math.floor(microseconds / 1e6);
  const seconds = start + sign * interval.days * secondsPerDay + carry;
  const moved =
    interval.months === 0
      ? timeOfWallSeconds(seconds, microseconds - carry * 1e6, tp, fsp)
      : addMonths(withType(time, tp, fsp), sign * interval.months);
  if (moved.year < 0 || moved.year > 9999) return fieldOverflow("datetime");
  return moved.year > 0
    ? moved
    : makeTime(0, 0, 0, moved.hour, moved.minute, moved.second, moved.microsecond, tp, fsp);
}

function dateOfString(text: Bytes, unit: Unit, rules: TimeRules): Time | Invalid {
  const tp = !unit.hasClock && isDateOnly(text) ? mysqlTypes.date : mysqlTypes.datetime;
  const time = parseTime(text, tp, fspMax, rules);
  if (time instanceof Invalid || rules.allowsZeroDate) return time;
  return time.year === 0 || hasZeroInDate(time) ? incorrect("datetime", text) : time;
}

/** The fraction counts only if the number has a time of day. */
function dateOfNumber(whole: Int, microsecond: number, rules: TimeRules): Time | Invalid {
  const time = timeOfNumber(whole, rules);
  return time instanceof Invalid || time.tp === mysqlTypes.date
    ? time
    : withMicrosecond(time, microsecond);
}

function dateOfReal(value: number, rules: TimeRules): Time | Invalid {
  const whole = Math.trunc(value);
  // TiDB reads NaN, and any number beyond 64 bits, as the smallest integer.
  if (!(Math.abs(whole) < 2 ** 63)) return timeOfNumber(signedMin, rules);
  return dateOfNumber(toInt(BigInt(whole)), Math.round((value - whole) * 1e6), rules);
}

/** An overflow is an error in every statement. */
function dateOfDecimal(value: Decimal, rules: TimeRules): Time | Invalid {
  const whole = unitsAt(value, 0);
  if (!fitsInt(whole, false)) throw outOfRange("BIGINT", String(whole));
  return dateOfNumber(whole, Number(remainderOf(unitsAt(value, fspMax), 1e6)), rules);
}

type DateReader = (call: Call, unit: Unit, rules: TimeRules) => Evaluate<Time | Invalid>;

/** With these types of date, the result is a string. */
const lenientReaders: Readonly<Record<string, DateReader>> = {
  String: (call, unit, rules) =>
    mapValue(call.arg(0).as("string"), (text) => dateOfString(text, unit, rules)),
  Int: (call, _, rules) =>
    mapValue(call.arg(0).as("int"), (value) => timeOfNumber(wrapInt(value, false), rules)),
  Real: (call, _, rules) => mapValue(call.arg(0).as("real"), (value) => dateOfReal(value, rules)),
  Decimal: (call, _, rules) =>
    mapValue(call.arg(0).as("decimal"), (value) => dateOfDecimal(value, rules)),
};

const timeReader: DateReader = (call) => call.arg(0).as("time");
const durationReader: DateReader = (call, _, rules) =>
  mapValue(call.arg(0).as("duration"), todayAt(rules));

function movedDate(
  call: Call,
  dateReader: DateReader,
  type: IntervalType,
  sign: Sign,
): Evaluate<Time> {
  const { context } = call;
  const unit = unitOf(call);
  const readDate = dateReader(call, unit, timeRulesOf(context));
  const readInterval = intervalReader(call, type, unit);
  return (row) => {
    const time = orNull(context, readDate(row));
    if (time === null && call.skipsArguments) return null;
    const interval = readInterval(row);
    if (time === null || interval === null) return null;
    if (interval.invalid !== undefined) reject(context, interval.invalid);
    const tp =
      time.tp === mysqlTypes.date && !unit.hasClock ? mysqlTypes.date : mysqlTypes.datetime;
    return orNull(context, move(time, interval, sign, { tp, fsp: call.type.decimal }));
  };
}

function formatMoved(time: Time): string {
  return formatTime(withType(time, time.tp, time.microsecond === 0 ? 0 : fspMax));
}

/** The microseconds of an interval that is added to a duration, which TiDB limits by the unit. */
function lengthOf(interval: Interval, unit: Unit, context: EvalContext): number | null {
  const length = interval.days * microsecondsPerDay + interval.microseconds;
  const limits: Readonly<Record<string, number>> = {
    MICROSECOND: durationMaxMicroseconds / 1000,
    SECOND: durationMaxMicroseconds + 999_999,
  };
  const isTooLong =
    unit.countsMonths || Math.abs(length) > (limits[unit.name] ?? durationMaxMicroseconds);
  if (interval.invalid !== undefined && !(isTooLong && unit.sizes.length === 1))
    return reject(context, interval.invalid);
  return isTooLong ? reject(context, fieldOverflow("time")) : length;
}

function movedDuration(type: IntervalType, sign: Sign): SqlFunction {
  return returning("duration", (call) => {
    const unit = unitOf(call);
    const readDuration = call.arg(0).as("duration");
    const readInterval = intervalReader(call, type, unit);
    return (row) => {
      const duration = readDuration(row);
      const interval = readInterval(row);
      if (duration === null || interval === null) return null;
      const length = lengthOf(interval, unit, call.context);
      return length === null
        ? null
        : makeDuration(duration.microseconds + sign * length, call.type.decimal);
    };
  });
}

function buildTable(): FunctionTable {
  const table: Record<string, SqlFunction> = {};
  const intervalTypes = { String: "string", Int: "int", Real: "real", Decimal: "decimal" } as const;
  for (const [verb, sign] of [
    ["AddDate", 1],
    ["SubDate", -1],
  ] as const) {
    for (const [name, type] of Object.entries(intervalTypes)) {
      table[`${verb}Datetime${name}`] = returning("time", (call) =>
        movedDate(call, timeReader, type, sign),
      );
      table[`${verb}Duration${name}`] = movedDuration(type, sign);
      table[`${verb}Duration${name}Datetime`] = returning("time", (call) =>
        movedDate(call, durationReader, type, sign),
      );
      for (const [dateName, reader] of Object.entries(lenientReaders)) {
        table[`${verb}${dateName}${name}`] = returning("string", (call) =>
          mapValue(movedDate(call, reader, type, sign), formatMoved),
        );
      }
    }
  }
  return table;
}

export const dateArithmeticFunctions = buildTable();
