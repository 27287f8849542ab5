// MySQL's lenient reading of strings and numbers as durations, with TiDB's variations.

import {
  durationMaxMicroseconds,
  makeDuration,
  microsecondsOf,
  roundDuration,
} from "./duration.ts";
import { mysqlTypes } from "./field-type.ts";
import { trimSpace } from "./number-text.ts";
import { Invalid, type TimeRules, truncatedTime } from "./time-check.ts";
import { fspOfText, parseFraction, parseTime, timeOfNumber } from "./time-parse.ts";
import type { Bytes, Duration, Int, Time } from "./value.ts";

export interface ParsedDuration {
  /** A value that is too large, or that other text follows, is both present and invalid. */
  readonly duration: Duration | null;
  readonly invalid?: Invalid;
}

const space = "[\\t-\\r \\x85\\xa0]";
const number = "(\\d+)(?!\\d)";
const colon = `${space}*:${space}*`;
const noColon = `(?!${space}*:)`;
const minutesAndSeconds = `${colon}${number}(?:${colon}${number}|${noColon})`;

/** Each captures the days, hours, minutes and seconds. */
const separatedForms = [
  new RegExp(`^${number}${space}+${number}(?:${minutesAndSeconds}|${noColon})`),
  new RegExp(`^()${number}${minutesAndSeconds}`),
];
const signPattern = new RegExp(`^-?${space}*`);
const fractionPattern = new RegExp(`^${space}*(?:\\.(\\d*))?`);
const datetimePattern = /^(?:\d{12}(?:\d\d)?(?!\d)|\d+(?:[!-#%-*,-/:;?@[-\]_{}]\d+){2}[ T])/;

interface ClockText {
  readonly hours: number;
  readonly minutes: number;
  readonly seconds: number;
  readonly length: number;
}

/** The largest 64-bit integers round to 2 ** 63 as doubles. */
function overflows(digits: Bytes = ""): boolean {
  const rounded = Number(digits);
  return rounded === 2 ** 63 ? BigInt(digits) >= 2n ** 63n : rounded > 2 ** 63;
}

function readClock(text: Bytes): ClockText | undefined {
  for (const form of separatedForms) {
    const match = form.exec(text);
    if (match === null) continue;
    if (match.slice(1).some(overflows)) continue;
    const parts = match.slice(1).map((part) => Number(part ?? 0));
    const [days = 0, hours = 0, minutes = 0, seconds = 0] = parts;
    return { hours: days * 24 + hours, minutes, seconds, length: match[0].length };
  }
  const digits = /^\d+/.exec(text)?.[0];
  if (digits === undefined || overflows(digits)) return undefined;
  const [hours, minutes, seconds] = [digits.slice(0, -4), digits.slice(-4, -2), digits.slice(-2)];
  return {
    hours: Number(hours),
    minutes: Number(minutes),
    seconds: Number(seconds),
    length: digits.length,
  };
}

function readDuration(
  text: Bytes,
  fsp: number,
): { duration: Duration; isExact: boolean } | undefined {
  const unsigned = text.replace(signPattern, "");
  const clock = readClock(unsigned);
  if (clock === undefined) return undefined;
  const [tail = "", fraction = ""] = fractionPattern.exec(unsigned.slice(clock.length)) ?? [];
  const hasTrailingText = clock.length + tail.length < unsigned.length;
  if (hasTrailingText && unsigned.length >= 12) return undefined;
  const microsecond = parseFraction(fraction, fsp);
  if (clock.minutes > 59 || clock.seconds > 59) return undefined;
  const size = microsecondsOf({
    hour: clock.hours,
    minute: clock.minutes,
    second: clock.seconds,
    microsecond,
  });
  const clamped = Math.min(size, durationMaxMicroseconds);
  const duration = makeDuration(text.startsWith("-") ? -clamped : clamped, fsp);
  return { duration, isExact: clamped === size && !hasTrailingText };
}

export function durationOfTime(time: Time, fsp: number): Duration {
  return roundDuration(makeDuration(microsecondsOf(time), time.fsp), fsp);
}

/** The text of a date with a time gives its time of day. */
export function parseDuration(text: Bytes, fsp: number, rules: TimeRules): ParsedDuration {
  const trimmed = trimSpace(text);
  const read = readDuration(trimmed, fsp);
  if (read?.isExact) return read;
  if (!datetimePattern.test(trimmed))
    return { duration: read?.duration ?? null, invalid: truncatedTime("time", text) };
  const time = parseTime(trimmed, mysqlTypes.datetime, fspOfText(trimmed), rules);
  if (time instanceof Invalid) return { duration: null, invalid: truncatedTime("time", text) };
  return { duration: durationOfTime(time, fsp) };
}

/** Reads hhmmss, or the time of day of YYMMDDhhmmss. */
export function durationOfNumber(number: Int, fsp: number, rules: TimeRules): Duration | Invalid {
  const digits = Math.abs(Number(number));
  if (digits > 838_59_59) {
    const strict = { ...rules, allowsZeroInDate: false, allowsInvalidDates: false };
    const time = number >= 1e10 ? timeOfNumber(number, strict) : undefined;
    if (time !== undefined && !(time instanceof Invalid)) return durationOfTime(time, fsp);
    return new Invalid(1690, `Duration value is out of range in '${number}'`);
  }
  const clock = {
    hour: Math.floor(digits / 1e4),
    minute: Math.floor(digits / 100) % 100,
    second: digits % 100,
    microsecond: 0,
  };
  if (clock.minute > 59 || clock.second > 59) return truncatedTime("time", String(digits));
  return makeDuration(number < 0 ? -microsecondsOf(clock) : microsecondsOf(clock), fsp);
}
