// Casts from and to times and durations. Those of JSON are with the JSON functions.

import { decimalToReal, formatDecimal, powerOfTen } from "../../types/decimal.ts";
import { clockOf, formatDuration, roundDuration } from "../../types/duration.ts";
import { durationOfNumber, durationOfTime, parseDuration } from "../../types/duration-parse.ts";
import { mysqlTypes } from "../../types/field-type.ts";
import { addInts, multiplyInts, negateInt, wrapInt } from "../../types/int.ts";
import { formatReal } from "../../types/real.ts";
import {
  dateOf,
  formatTime,
  fspMax,
  fspOf,
  isZeroTime,
  makeTime,
  timeOfWallSeconds,
  withType,
  zeroTime,
} from "../../types/time.ts";
import { secondsPerDay } from "../../types/time-calendar.ts";
import {
  checkTime,
  Invalid,
  incorrect,
  orNull,
  reject,
  roundTime,
  type TimeRules,
  timeRulesOf,
} from "../../types/time-check.ts";
import { MalformedField, parseTime, timeOfNumber, timeOfNumeral } from "../../types/time-parse.ts";
import { timeZoneOf } from "../../types/time-zone.ts";
import type { Bytes, Decimal, Duration, Int, Time } from "../../types/value.ts";
import { isUnsigned, unary } from "../build.ts";
import type { Call, FunctionTable } from "../call.ts";
import { fitDecimal, fitString } from "../fit.ts";

function withFraction(whole: number, microsecond: number, fsp: number): Decimal {
  const fraction = Math.floor(microsecond / 10 ** (fspMax - fsp));
  return { units: addInts(multiplyInts(whole, powerOfTen(fsp)), fraction), scale: fsp };
}

/** YYYYMMDD or YYYYMMDDhhmmss.ffffff. */
function timeAsNumber(time: Time): Decimal {
  const date = time.year * 1e4 + time.month * 100 + time.day;
  if (time.tp === mysqlTypes.date || isZeroTime(time)) return { units: date, scale: 0 };
  return withFraction(
    date * 1e6 + time.hour * 1e4 + time.minute * 100 + time.second,
    time.microsecond,
    time.fsp,
  );
}

function durationAsNumber(duration: Duration): Decimal {
  const { hour, minute, second, microsecond } = clockOf(duration);
  const size = withFraction(hour * 1e4 + minute * 100 + second, microsecond, duration.fsp);
  return duration.microseconds < 0 ? { units: negateInt(size.units), scale: size.scale } : size;
}

/** Returns the function that adds a duration to the start of the day on which the request began. */
export function todayAt({ context, zone }: TimeRules): (duration: Duration) => Time {
  const now = Math.floor(context.host.nowMs() / 1000);
  const midnight = Math.floor((now + zone.offsetAt(now)) / secondsPerDay) * secondsPerDay;
  return ({ microseconds, fsp }) => {
    const seconds = Math.floor(microseconds / 1e6);
    return timeOfWallSeconds(
      midnight + seconds,
      microseconds - seconds * 1e6,
      mysqlTypes.datetime,
      fsp,
    );
  };
}

/** Returns the function that reports an invalid result of a cast, and drops the clock of a DATE. */
function finishing({ context, type }: Call): (result: Time | Invalid) => Time | null {
  return (result) => {
    if (result instanceof Invalid) return reject(context, result);
    return type.tp === mysqlTypes.date ? dateOf(result) : result;
  };
}

function timeAsTime(call: Call): (time: Time) => Time | null {
  const rules = timeRulesOf(call.context);
  const finish = finishing(call);
  const { tp, decimal } = call.type;
  return (time) => {
    const converted = time.tp === tp ? time : checkTime(withType(time, tp), rules);
    return finish(
      converted instanceof Invalid ? converted : roundTime(converted, fspOf(decimal), rules.zone),
    );
  };
}

/** As in TiDB, a DATE keeps the time of day. It is not shown, but counts in comparisons and arithmetic. */
export function durationAsTime(call: Call): (duration: Duration) => Time | null {
  const today = todayAt(timeRulesOf(call.context));
  if (call.type.tp === mysqlTypes.date)
    return (duration) => withType(today(duration), mysqlTypes.date);
  const convert = timeAsTime(call);
  return (duration) => convert(today(duration));
}

function numeralAsTime(call: Call): (text: string) => Time | null {
  const rules = timeRulesOf(call.context);
  const finish = finishing(call);
  return (text) => finish(timeOfNumeral(text, call.type.tp, fspOf(call.type.decimal), rules));
}

function numeralAsDuration({ context, type }: Call): (text: string) => Duration | null {
  const rules = timeRulesOf(context);
  return (text) => {
    const { duration, invalid } = parseDuration(text, fspOf(type.decimal), rules);
    return invalid === undefined ? duration : reject(context, invalid);
  };
}

function intAsTime(call: Call): (value: Int) => Time | null {
  const rules = timeRulesOf(call.context);
  const finish = finishing(call);
  const { tp, decimal } = call.type;
  if (call.arg(0).type.tp === mysqlTypes.year) {
    return (year) =>
      makeTime(
        Number(year),
        0,
        0,
        0,
        0,
        0,
        0,
        year === 0 ? mysqlTypes.date : mysqlTypes.datetime,
        0,
      );
  }
  return (value) => {
    if (value === 0) return zeroTime(tp);
    const time = timeOfNumber(wrapInt(value, false), rules);
    return finish(
      time instanceof Invalid ? time : checkTime(withType(time, tp, fspOf(decimal)), rules),
    );
  };
}

function stringAsTime(call: Call): (text: Bytes) => Time | null {
  const rules = timeRulesOf(call.context);
  const finish = finishing(call);
  return (text) => {
    const time = parseTime(text, call.type.tp, fspOf(call.type.decimal), rules);
    if (time instanceof MalformedField)
      return finish(new Invalid(8034, incorrect("datetime", text).message));
    if (time instanceof Invalid || rules.allowsZeroDate || !isZeroTime(time)) return finish(time);
    return finish(incorrect("datetime", formatTime(time)));
  };
}

export const timeCasts: FunctionTable = {
  CastIntAsTime: unary("int", "time", intAsTime),
  CastRealAsTime: unary("real", "time", (call) => {
    const convert = numeralAsTime(call);
    return (value) =>
      Object.is(value, 0) ? zeroTime(mysqlTypes.datetime) : convert(formatReal(value));
  }),
  CastDecimalAsTime: unary("decimal", "time", (call) => {
    const convert = numeralAsTime(call);
    return (value) => convert(formatDecimal(value));
  }),
  CastStringAsTime: unary("string", "time", stringAsTime),
  CastTimeAsTime: unary("time", "time", timeAsTime),
  CastDurationAsTime: unary("duration", "time", (call) => {
    const convert = durationAsTime(call);
    if (call.isRowByRow) return convert;
    // By chunks, TiDB takes the duration as rounded already, so the other digits are only hidden.
    const fsp = fspOf(call.type.decimal);
    return ({ microseconds }) => convert({ microseconds, fsp });
  }),

  CastIntAsDuration: unary("int", "duration", ({ context, type }) => {
    const rules = timeRulesOf(context);
    return (value) =>
      orNull(context, durationOfNumber(wrapInt(value, false), fspOf(type.decimal), rules));
  }),
  CastRealAsDuration: unary("real", "duration", (call) => {
    const convert = numeralAsDuration(call);
    return (value) => convert(formatReal(value));
  }),
  CastDecimalAsDuration: unary("decimal", "duration", (call) => {
    const convert = numeralAsDuration(call);
    return (value) => convert(formatDecimal(value));
  }),
  CastStringAsDuration: unary("string", "duration", ({ context, type }) => {
    const rules = timeRulesOf(context);
    return (text) => {
      const { duration, invalid } = parseDuration(text, fspOf(type.decimal), rules);
      if (invalid !== undefined) reject(context, invalid);
      return duration;
    };
  }),
  CastTimeAsDuration: unary(
    "time",
    "duration",
    ({ type }) =>
      (time) =>
        durationOfTime(time, fspOf(type.decimal)),
  ),
  CastDurationAsDuration: unary("duration", "duration", ({ type, isRowByRow }) => {
    const fsp = fspOf(type.decimal);
    // By chunks, TiDB also rounds the digits that a value has beyond those of its type.
    return (value) => roundDuration(isRowByRow ? value : { ...value, fsp: fspMax }, fsp);
  }),

  CastTimeAsInt: unary("time", "int", ({ context }) => {
    const zone = timeZoneOf(context);
    return (time) => timeAsNumber(roundTime(time, 0, zone)).units;
  }),
  CastTimeAsReal: unary("time", "real", () => (time) => decimalToReal(timeAsNumber(time))),
  CastTimeAsDecimal: unary(
    "time",
    "decimal",
    (call) => (time) => fitDecimal(timeAsNumber(time), call.type, call.context),
  ),
  CastTimeAsString: unary(
    "time",
    "string",
    (call) => (time) => fitString(formatTime(time), call.type, call.context),
  ),

  CastDurationAsInt: unary("duration", "int", (call) => {
    if (call.type.tp === mysqlTypes.year) {
      const today = todayAt(timeRulesOf(call.context));
      return (duration) => today(duration).year;
    }
    return (duration) =>
      wrapInt(durationAsNumber(roundDuration(duration, 0)).units, isUnsigned(call));
  }),
  CastDurationAsReal: unary(
    "duration",
    "real",
    () => (value) => decimalToReal(durationAsNumber(value)),
  ),
  CastDurationAsDecimal: unary(
    "duration",
    "decimal",
    (call) => (value) => fitDecimal(durationAsNumber(value), call.type, call.context),
  ),
  CastDurationAsString: unary(
    "duration",
    "string",
    (call) => (value) => fitString(formatDuration(value), call.type, call.context),
  ),
};
