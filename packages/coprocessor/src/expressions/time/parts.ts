// Functions that take times and durations apart, or make them from numbers.

import { SqlError } from "../../context.ts";
import { type Clock, clockOf, durationMaxMicroseconds } from "../../types/duration.ts";
import { parseDuration } from "../../types/duration-parse.ts";
import { mysqlTypes } from "../../types/field-type.ts";
import { remainderOf, wrapInt } from "../../types/int.ts";
import { describeReal } from "../../types/real.ts";
import {
  dateOf,
  formatTime,
  fspOf,
  hasZeroInDate,
  isZeroTime,
  makeTime,
} from "../../types/time.ts";
import {
  dateOfDayNumber,
  dayNumber,
  dayOfYear,
  weekday,
  yearAndWeek,
} from "../../types/time-calendar.ts";
import { incorrect, reject, timeRulesOf } from "../../types/time-check.ts";
import { fullYear } from "../../types/time-parse.ts";
import { timeAt, timeZoneOf } from "../../types/time-zone.ts";
import { type Int, type Time, toInt } from "../../types/value.ts";
import { binary, unary } from "../build.ts";
import { type Call, type FunctionTable, returning, type SqlFunction } from "../call.ts";
import { mapValue } from "../typed.ts";
import { formatWith, monthNames } from "./format.ts";

function rejectTime({ context }: Call, time: Time): null {
  return reject(context, incorrect("datetime", formatTime(time)));
}

/** In TiDB these are NULL if their argument fails for any reason, even in a strict write. */
function ofClock(part: keyof Clock): SqlFunction {
  return returning("int", (call) => {
    const read = mapValue(call.arg(0).as("duration"), (duration) => clockOf(duration)[part]);
    return (row) => {
      try {
        return read(row);
      } catch (error) {
        if (error instanceof SqlError) return null;
        throw error;
      }
    };
  });
}

function ofDate(isRejected: (time: Time) => boolean, read: (time: Time) => number): SqlFunction {
  return unary(
    "time",
    "int",
    (call) => (time) => (isRejected(time) ? rejectTime(call, time) : read(time)),
  );
}

function weekOf(time: Time, mode: number): number {
  return hasZeroInDate(time) ? 0 : yearAndWeek(time, mode).week;
}

/** Returns NULL after year 9999. */
function dateFromDays(number: number): Time | null {
  const { year, month, day } = dateOfDayNumber(number);
  return year > 9999 ? null : makeTime(year, month, day, 0, 0, 0, 0, mysqlTypes.date, 0);
}

/** The months since year 0 of YYMM or YYYYMM. */
function monthsOfPeriod(period: Int, name: string): bigint {
  const signed = BigInt(wrapInt(period, false));
  const month = signed % 100n;
  if (month < 1n || month > 12n) throw new SqlError(1210, `Incorrect arguments to ${name}`);
  return fullYearOf(signed / 100n) * 12n + month - 1n;
}

function fullYearOf(year: bigint): bigint {
  return year < 100n ? BigInt(fullYear(Number(year))) : year;
}

/** MAKETIME parses this text, so it fails on seconds below 0.0001, which have an exponent. */
function clockText(hour: Int, minute: Int, second: number): string {
  if (Math.abs(Number(hour)) * 3600 + Number(minute) * 60 + second > durationMaxMicroseconds / 1e6)
    return hour < 0 ? "-838:59:59" : "838:59:59";
  const [hours, minutes] = [hour, minute].map((field) => String(field).padStart(2, "0"));
  return `${hours}:${minutes}:${describeReal(second)}`;
}

function currentTime({ context }: Call): (fsp: number) => Time {
  const zone = timeZoneOf(context);
  return (fsp) => {
    const stepMs = 10 ** Math.max(3 - fsp, 0);
    const nowMs = Math.round(context.host.nowMs() / stepMs) * stepMs;
    return timeAt(Math.floor(nowMs / 1000), (nowMs % 1000) * 1000, zone, {
      tp: mysqlTypes.datetime,
      fsp,
    });
  };
}

export const timePartFunctions: FunctionTable = {
  Year: unary("time", "int", () => (time) => time.year),
  Month: unary("time", "int", () => (time) => time.month),
  DayOfMonth: unary("time", "int", () => (time) => time.day),
  DayOfWeek: ofDate(hasZeroInDate, (time) => weekday(time) + 1),
  DayOfYear: ofDate(hasZeroInDate, dayOfYear),
  WeekOfYear: ofDate(isZeroTime, (time) => weekOf(time, 3)),
  // A request does not carry `default_week_format`, so its default applies, as in TiKV.
  WeekWithoutMode: ofDate(isZeroTime, (time) => weekOf(time, 0)),
  WeekWithMode: returning("int", (call) => {
    const readTime = call.arg(0).as("time");
    const readMode = call.arg(1).as("int");
    return (row) => {
      const time = readTime(row);
      const mode = readMode(row);
      if (time !== null && isZeroTime(time)) return rejectTime(call, time);
      return time === null || mode === null ? null : weekOf(time, Number(remainderOf(mode, 8)) & 7);
    };
  }),
  Date: unary("time", "time", (call) => {
    const { allowsZeroDate } = timeRulesOf(call.context);
    return (time) => (!allowsZeroDate && isZeroTime(time) ? rejectTime(call, time) : dateOf(time));
  }),
  MonthName: unary("time", "string", (call) => {
    const { allowsZeroDate } = timeRulesOf(call.context);
    return (time) =>
      !allowsZeroDate && isZeroTime(time)
        ? rejectTime(call, time)
        : (monthNames[time.month - 1] ?? null);
  }),
  DateDiff: binary("time", "int", (call) => (a, b) => {
    if (!hasZeroInDate(a) && !hasZeroInDate(b))
      return dayNumber(a.year, a.month, a.day) - dayNumber(b.year, b.month, b.day);
    for (const time of [a, b].filter(hasZeroInDate)) rejectTime(call, time);
    return null;
  }),
  DateFormatSig: returning("string", (call) => {
    const readTime = call.arg(0).as("time");
    const readFormat = call.arg(1).as("string");
    return (row) => {
      const time = readTime(row);
      const format = readFormat(row);
      if (time === null || format === null) return null;
      if (format === "0" || !hasZeroInDate(time)) return formatWith(time, format);
      // A zero without a fraction may have been the number 0, for which MySQL gives no warning.
      return isZeroTime(time) && time.fsp === 0 ? null : rejectTime(call, time);
    };
  }),

  Hour: ofClock("hour"),
  Minute: ofClock("minute"),
  Second: ofClock("second"),
  MicroSecond: ofClock("microsecond"),
  TimeToSec: unary(
    "duration",
    "int",
    () => (duration) => Math.trunc(duration.microseconds / 1e6) + 0,
  ),

  FromDays: unary("int", "time", () => (number) => dateFromDays(Number(number))),
  MakeDate: binary("int", "time", () => (year, day) => {
    if (day <= 0 || year < 0 || year > 9999) return null;
    const date = dateFromDays(dayNumber(fullYear(Number(year)), 1, 1) + Number(day) - 1);
    return date === null || isZeroTime(date) ? null : date;
  }),
  MakeTime: returning("duration", (call) => {
    const readHour = call.arg(0).as("int");
    const readMinute = call.arg(1).as("int");
    const readSecond = call.arg(2).as("real");
    const fsp = fspOf(call.type.decimal);
    const rules = timeRulesOf(call.context);
    return (row) => {
      const [hour, minute] = [readHour(row), readMinute(row)];
      const isMinute = minute !== null && minute >= 0 && minute < 60;
      const second = isMinute || !call.skipsArguments ? readSecond(row) : null;
      if (hour === null || !isMinute || second === null || second < 0 || second >= 60) return null;
      const { duration, invalid } = parseDuration(clockText(hour, minute, second), fsp, rules);
      if (invalid !== undefined) throw new SqlError(invalid.code, invalid.message);
      return duration;
    };
  }),
  PeriodAdd: binary("int", "int", () => (period, count) => {
    const months = BigInt.asUintN(64, monthsOfPeriod(period, "period_add") + BigInt(count));
    if (months === 0n) return 0;
    return toInt(BigInt.asIntN(64, fullYearOf(months / 12n) * 100n + (months % 12n) + 1n));
  }),
  PeriodDiff: binary(
    "int",
    "int",
    () => (a, b) => toInt(monthsOfPeriod(a, "period_diff") - monthsOfPeriod(b, "period_diff")),
  ),

  SysDateWithoutFsp: returning("time", (call) => {
    const now = currentTime(call);
    return () => now(0);
  }),
  SysDateWithFsp: unary("int", "time", (call) => {
    const now = currentTime(call);
    return (fsp) => now(fspOf(Number(fsp)));
  }),
};
