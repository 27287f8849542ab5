// Which times a statement accepts, and how it reports the others.

import { type EvalContext, SqlError, unknownErrorCode } from "../context.ts";
import { roundMicroseconds } from "./duration.ts";
import { mysqlTypes } from "./field-type.ts";
import { truncatedMessage } from "./int.ts";
import { quoteValue } from "./number-text.ts";
import { isKnownToRefuseZeroDates } from "./statement.ts";
import {
  formatTime,
  hasZeroInDate,
  isZeroTime,
  makeTime,
  pad,
  secondOfDay,
  wallSeconds,
  withType,
} from "./time.ts";
import { daysInMonth, secondsPerDay } from "./time-calendar.ts";
import { instantOf, type TimeZone, timeAt, timeZoneOf } from "./time-zone.ts";
import type { Bytes, Time } from "./value.ts";

/** A rejected value. It is returned and not thrown, because a scan may meet one in every row. */
export class Invalid {
  readonly code: number;
  readonly message: string;

  constructor(code: number, message: string) {
    this.code = code;
    this.message = message;
  }
}

export function incorrect(kind: "datetime" | "time", text: Bytes): Invalid {
  return new Invalid(1292, `Incorrect ${kind} value: '${quoteValue(text)}'`);
}

export function truncatedTime(kind: string, text: Bytes): Invalid {
  return new Invalid(1292, truncatedMessage(kind, text));
}

export function fieldOverflow(kind: "datetime" | "time"): Invalid {
  return new Invalid(1441, `Datetime function: ${kind} field overflow`);
}

/** Reports a value as a warning or an error, as the statement asks, and returns NULL for it. */
export function reject(context: EvalContext, { code, message }: Invalid): null {
  // TiDB never turns an error without a code of its own into a warning.
  if (code === unknownErrorCode) throw new SqlError(code, message);
  context.truncated(code, message);
  return null;
}

export function orNull<Result>(context: EvalContext, result: Result | Invalid): Result | null {
  return result instanceof Invalid ? reject(context, result) : result;
}

export interface TimeRules {
  readonly context: EvalContext;
  readonly zone: TimeZone;
  readonly allowsZeroDate: boolean;
  readonly allowsZeroInDate: boolean;
  readonly allowsInvalidDates: boolean;
}

const noZeroDateMode = 1n << 24n;
const allowInvalidDatesMode = 1n << 32n;

/** TiDB 8.4 does not send its `sql_mode`, so there a SELECT allows zero dates and no invalid ones. */
export function timeRulesOf(context: EvalContext): TimeRules {
  const { sqlMode } = context.statement;
  return {
    context,
    zone: timeZoneOf(context),
    allowsZeroDate: (sqlMode & noZeroDateMode) === 0n && !isKnownToRefuseZeroDates(context),
    allowsZeroInDate: context.has("ignoreZeroInDate"),
    allowsInvalidDates: (sqlMode & allowInvalidDatesMode) !== 0n,
  };
}

function incorrectParts({ year, month, day, hour, minute, second, microsecond }: Time): Invalid {
  return incorrect("time", `{${year} ${month} ${day} ${hour} ${minute} ${second} ${microsecond}}`);
}

/** The seconds since 1970, unless the calendar lacks the time or the zone's clocks skip it. */
export function exactInstant(time: Time, zone: TimeZone): number | Invalid {
  const isInCalendar =
    !hasZeroInDate(time) && time.month <= 12 && time.day <= daysInMonth(time.year, time.month);
  if (!isInCalendar || time.hour > 23 || time.minute > 59 || time.second > 59)
    return incorrectParts(time);
  const wall = wallSeconds(time);
  const instant = instantOf(wall, zone);
  return instant + zone.offsetAt(instant) === wall ? instant : incorrectParts(time);
}

function checkDate(time: Time, rules: TimeRules): Invalid | undefined {
  const { year, month, day } = time;
  if (year === 0 && month === 0 && day === 0) return undefined;
  if (!rules.allowsZeroInDate && hasZeroInDate(time)) {
    return incorrect("datetime", `${pad(year, 4)}-${pad(month)}-${pad(day)}`);
  }
  if (
    year * 1e10 + month * 1e8 + day * 1e6 + time.hour * 1e4 + time.minute * 100 + time.second >
    99991231235959
  ) {
    return incorrectParts(time);
  }
  const dayMax = rules.allowsInvalidDates ? 31 : daysInMonth(year, month);
  return month > 12 || day > dayMax ? incorrect("datetime", `${year}-${month}-${day}`) : undefined;
}

/** Returns the time if it is a value of its type. */
export function checkTime(time: Time, rules: TimeRules): Time | Invalid {
  if (time.tp === mysqlTypes.timestamp) {
    if (isZeroTime(time)) return time;
    const instant = exactInstant(time, rules.zone);
    if (instant instanceof Invalid) return instant;
    return instant >= 1 && instant < 2 ** 31 ? time : incorrectParts(time);
  }
  const invalid = checkDate(time, rules);
  if (invalid !== undefined) return invalid;
  if (time.hour > 23) return incorrect("time", String(time.hour));
  if (time.minute > 59) return incorrect("time", String(time.minute));
  return time.second > 59 ? incorrect("time", String(time.second)) : time;
}

/** Throws `SqlError` if rounding would carry into a date that is not in the calendar. */
export function roundTime(time: Time, fsp: number, zone: TimeZone): Time {
  if (time.fsp === fsp || time.tp === mysqlTypes.date || isZeroTime(time)) return time;
  const { year, month, day, tp } = time;
  const microsecond = roundMicroseconds(time.microsecond, fsp);
  if (microsecond === time.microsecond) return withType(time, tp, fsp);
  if (microsecond < 1e6)
    return makeTime(year, month, day, time.hour, time.minute, time.second, microsecond, tp, fsp);
  const instant = exactInstant(time, zone);
  if (!(instant instanceof Invalid)) return timeAt(instant + 1, 0, zone, { tp, fsp });
  const next = secondOfDay(time) + 1;
  if (next >= secondsPerDay) throw new SqlError(1292, incorrect("time", formatTime(time)).message);
  return makeTime(
    year,
    month,
    day,
    Math.floor(next / 3600),
    Math.floor(next / 60) % 60,
    next % 60,
    0,
    tp,
    fsp,
  );
}
