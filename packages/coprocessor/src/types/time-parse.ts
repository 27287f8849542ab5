// MySQL's lenient reading of strings and numbers as dates and times, with TiDB's variations.

import { unknownErrorCode } from "../context.ts";
import { roundMicroseconds } from "./duration.ts";
import { mysqlTypes } from "./field-type.ts";
import { quoteValue, trimSpace } from "./number-text.ts";
import { fspMax, makeTime, withType, zeroTime } from "./time.ts";
import {
  checkTime,
  exactInstant,
  Invalid,
  incorrect,
  type TimeRules,
  truncatedTime,
} from "./time-check.ts";
import { fixedZone, timeAt } from "./time-zone.ts";
import type { Bytes, Int, Time } from "./value.ts";

/** A field that is no 64-bit integer. A cast reports it as a warning, and other functions fail. */
export class MalformedField extends Invalid {}

const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;
const isSpace = (code: number): boolean => code === 0x20 || (code >= 0x09 && code <= 0x0d);
const isLetter = (code: number): boolean => (code | 0x20) >= 0x61 && (code | 0x20) <= 0x7a;
const isPunctuation = (code: number): boolean =>
  code > 0x20 && code < 0x7f && !isDigit(code) && !isLetter(code);

function skip(text: Bytes, from: number, matches: (code: number) => boolean): number {
  let index = from;
  while (index < text.length && matches(text.charCodeAt(index))) index += 1;
  return index;
}

function cutBefore(text: Bytes, end: number, matches: (code: number) => boolean): Bytes {
  let index = end;
  while (index > 0 && matches(text.charCodeAt(index - 1))) index -= 1;
  return text.slice(0, index);
}

/** Rounds the digits after a point to microseconds. The result is 1,000,000 if they round up to a second. */
export function parseFraction(digits: string, fsp: number): number {
  if (digits === "") return 0;
  const tenths = Number(digits.slice(0, fspMax + 1).padEnd(fspMax + 1, "0"));
  return fsp === fspMax
    ? Math.floor((tenths + 5) / 10)
    : roundMicroseconds(Math.floor(tenths / 10), fsp);
}

export function fullYear(year: number): number {
  if (year >= 100) return year;
  return year + (year < 70 ? 2000 : 1900);
}

interface ZoneSuffix {
  readonly index: number;
  /** All are empty for "Z". */
  readonly sign: string;
  readonly hours: string;
  readonly colon: string;
  readonly minutes: string;
}

function findZoneSuffix(text: Bytes): ZoneSuffix | undefined {
  const match = /(?:Z|([+-])(\d\d)(?:(:?)(\d\d))?)$/.exec(text.slice(-6));
  if (match === null) return undefined;
  const [whole, sign = "", hours = "", colon = "", minutes = ""] = match;
  const index = text.includes("Z") ? text.lastIndexOf("Z") : text.length - whole.length;
  return { index, sign, hours, colon, minutes };
}

/** The position of the point before the fraction, or -1. */
function findPoint(text: Bytes): number {
  for (let index = (findZoneSuffix(text)?.index ?? text.length) - 1; index >= 0; index -= 1) {
    const code = text.charCodeAt(index);
    if (code === 0x2e) return index;
    if (code !== 0x2b && code !== 0x2d && isPunctuation(code)) break;
  }
  return -1;
}

/** The precision that a text is written with. */
export function fspOfText(text: Bytes): number {
  const point = findPoint(text);
  return point < 0 ? 0 : Math.min(text.length - point - 1, fspMax);
}

const endsDay = (code: number): boolean => isPunctuation(code) || isSpace(code) || code === 0x54;
const isNoDigit = (code: number): boolean => !isDigit(code);
/** Fields after the seconds are ignored, so one of them is enough to tell that there are some. */
const fieldsMax = 7;

/** Returns no fields if a separator is out of place. The last field may end in any one character. */
function splitFields(untrimmed: Bytes): string[] {
  const text = trimSpace(untrimmed);
  if (!isDigit(text.charCodeAt(0))) return [];
  const fields: string[] = [];
  let start = 0;
  while (fields.length < fieldsMax) {
    const end = skip(text, start, isDigit);
    if (end >= text.length - 1) return [...fields, text.slice(start)];
    const beforeSeconds = fields.length === 2 ? endsDay : isPunctuation;
    const next = skip(text, end, fields.length > 4 ? isNoDigit : beforeSeconds);
    if (next === end) return [];
    fields.push(text.slice(start, end));
    start = next;
  }
  return fields;
}

/** True if a text has a date and no time of day. */
export function isDateOnly(text: Bytes): boolean {
  const count = splitFields(text).length;
  return count === 3 || (count === 1 && [5, 6, 8].includes(trimSpace(text).length));
}

interface Pieces {
  readonly fields: readonly string[];
  readonly fraction: string;
  readonly zone: ZoneSuffix | undefined;
  readonly hasTrailingText: boolean;
}

function splitPieces(text: Bytes): Pieces {
  let zone = findZoneSuffix(text);
  if (zone?.index === 0) zone = undefined;
  let rest = zone === undefined ? text : cutBefore(text, zone.index, isPunctuation);
  let fraction = "";
  let hasTrailingText = false;
  const point = findPoint(rest);
  if (point > 0) {
    const end = skip(rest, point + 1, isDigit);
    fraction = rest.slice(point + 1, end);
    hasTrailingText = end < rest.length;
    rest = cutBefore(rest, point, isPunctuation);
  }
  const fields = splitFields(rest);
  // What looks like a fraction or an offset before the seconds is a field, as in 2020.1.2 or 2020-01-02.
  const lacksSeconds = (): boolean =>
    fields.length < 6 && !(fields.length === 1 && (fields[0] ?? "").length > 4);
  if (fraction !== "" && lacksSeconds()) {
    fields.push(fraction);
    fraction = "";
  }
  if (
    zone !== undefined &&
    zone.sign !== "" &&
    (zone.minutes === "" || zone.colon !== "") &&
    lacksSeconds()
  ) {
    fields.push(zone.hours);
    if (zone.minutes !== "") fields.push(zone.minutes);
    zone = undefined;
  }
  return { fields, fraction, zone, hasTrailingText };
}

interface Reading {
  /** From the year to the second. Those at the end may be missing. */
  readonly parts: readonly number[];
  readonly hasSeconds: boolean;
  readonly isCut: boolean;
}

function pairsOf(digits: string): number[] {
  return (digits.match(/\d\d?/g) ?? []).map(Number);
}

/** Reads a time without separators, such as 20200102 or 200102030405. */
function readCompact(
  text: Bytes,
  { fields, fraction, hasTrailingText }: Pieces,
): Reading | Invalid {
  const digits = fields[0] ?? "";
  const { length } = digits;
  if (length < 5 || length === 13 || length > 14) return incorrect("time", text);
  const yearDigits = length === 8 || length === 14 ? 4 : 2;
  const year = Number(digits.slice(0, yearDigits));
  const parts = [yearDigits === 2 ? fullYear(year) : year, ...pairsOf(digits.slice(yearDigits))];
  const lacksLastPart = length % 2 === 1 && !isDigit(digits.charCodeAt(length - 1));
  if (length === 7 || length > 10) {
    if (lacksLastPart && !hasTrailingText) return new Invalid(unknownErrorCode, "expected integer");
    return { parts, hasSeconds: length > 10, isCut: hasTrailingText };
  }
  // After a date, or after the minutes, the digits of a fraction are the parts that follow.
  if (lacksLastPart) parts.push(0);
  const room = (6 - parts.length) * 2;
  const isCut = fraction === "" ? lacksLastPart : fraction.length > room;
  return { parts: [...parts, ...pairsOf(fraction.slice(0, room))], hasSeconds: false, isCut };
}

function readSeparated({ fields, fraction }: Pieces): Reading | Invalid {
  const parts: number[] = [];
  for (const field of fields.slice(0, 6)) {
    const isNumber = field !== "" && isDigit(field.charCodeAt(field.length - 1));
    const part = Number(field);
    if (!isNumber || part >= 2 ** 63) {
      const cause = isNumber ? "value out of range" : "invalid syntax";
      return new MalformedField(
        unknownErrorCode,
        `cannot read '${quoteValue(field)}' as part of a time: ${cause}`,
      );
    }
    parts.push(part);
  }
  const isZero = fraction === "" && parts.every((part) => part === 0);
  if ((fields[0] ?? "").length <= 2 && !isZero) parts[0] = fullYear(parts[0] ?? 0);
  return { parts, hasSeconds: fields.length >= 6, isCut: false };
}

/** Returns undefined if a part is too large for its bits in a stored time. */
function timeOfParts(
  parts: readonly number[],
  microsecond: number,
  tp: number,
  fsp: number,
): Time | undefined {
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = parts;
  if (year >= 2 ** 14 || month > 15 || day > 31 || hour > 31 || minute > 63 || second > 63)
    return undefined;
  return makeTime(year, month, day, hour, minute, second, microsecond % 1e6, tp, fsp);
}

function nextSecond(time: Time, { zone }: TimeRules): Time | Invalid {
  const instant = exactInstant(time, zone);
  return instant instanceof Invalid ? instant : timeAt(instant + 1, 0, zone, time);
}

/** The seconds east of UTC, or undefined if MySQL does not allow the offset. */
function offsetOf({ sign, hours, minutes }: ZoneSuffix): number | undefined {
  const seconds = Number(hours) * 3600 + Number(minutes) * 60;
  if (Number(minutes) > 59 || seconds > 14 * 3600 || (sign === "-" && seconds === 0))
    return undefined;
  return sign === "-" ? -seconds : seconds;
}

/** Text that is ignored adds a warning. A DATE keeps the time of day that the text has. */
export function parseTime(text: Bytes, tp: number, fsp: number, rules: TimeRules): Time | Invalid {
  const warn = (): void => {
    const { code, message } = truncatedTime("datetime", text);
    rules.context.warn(code, message);
  };
  const pieces = splitPieces(text);
  const { fields, fraction, zone } = pieces;
  if (pieces.hasTrailingText) warn();
  if (fields.length === 0 || fields.length === 2) return incorrect("datetime", text);
  if (fields.length > 6) warn();
  const reading = fields.length === 1 ? readCompact(text, pieces) : readSeparated(pieces);
  if (reading instanceof Invalid) return reading;
  if (reading.isCut) warn();

  const microsecond = reading.hasSeconds ? parseFraction(fraction, fsp) : 0;
  const written = timeOfParts(reading.parts, microsecond, tp, fsp);
  if (written === undefined) return incorrect("datetime", text);
  const time = microsecond === 1e6 ? nextSecond(written, rules) : written;
  if (time instanceof Invalid) return time;
  if (zone === undefined) return checkTime(time, rules);

  const offset = reading.hasSeconds ? offsetOf(zone) : undefined;
  if (offset === undefined) return incorrect("datetime", text);
  const instant = exactInstant(time, fixedZone(offset));
  if (instant instanceof Invalid) return instant;
  return checkTime(timeAt(instant, time.microsecond, rules.zone, { tp, fsp }), rules);
}

/** The ranges in which a number is a time, and what completes it to YYYYMMDD or YYYYMMDDhhmmss. */
const numberForms = [
  { from: 101, to: 69_12_31, century: 2000_00_00, hasClock: false },
  { from: 70_01_01, to: 99_12_31, century: 1900_00_00, hasClock: false },
  { from: 99_12_32, to: 9999_12_31, century: 0, hasClock: false },
  { from: 1_01_000000, to: 69_12_31_235959, century: 2000_00_00_000000, hasClock: true },
  { from: 70_01_01_000000, to: 99_12_31_235959, century: 1900_00_00_000000, hasClock: true },
  { from: 99_12_31_235960, to: Number.POSITIVE_INFINITY, century: 0, hasClock: true },
] as const;

/** Returns a DATE or a DATETIME, according to the number's length. */
export function timeOfNumber(number: Int, rules: TimeRules): Time | Invalid {
  if (number === 0) return zeroTime(mysqlTypes.date);
  const form = numberForms.find(({ from, to }) => number >= from && number <= to);
  if (form === undefined) return incorrect("time", String(number));
  const digits = (Number(number) + form.century) * (form.hasClock ? 1 : 1e6);
  const parts = [
    Math.floor(digits / 1e10),
    ...[1e8, 1e6, 1e4, 100, 1].map((unit) => Math.floor(digits / unit) % 100),
  ];
  const time = timeOfParts(parts, 0, form.hasClock ? mysqlTypes.datetime : mysqlTypes.date, 0);
  return time === undefined ? incorrect("time", String(number)) : checkTime(time, rules);
}

export function withMicrosecond(time: Time, microsecond: number): Time {
  const { year, month, day, hour, minute, second, tp, fsp } = time;
  return makeTime(year, month, day, hour, minute, second, microsecond, tp, fsp);
}

/** Reads a real or a decimal, given as digits with an optional sign and point. */
export function timeOfNumeral(
  text: string,
  tp: number,
  fsp: number,
  rules: TimeRules,
): Time | Invalid {
  if (text.startsWith("0.0")) return zeroTime(tp);
  const [whole = "", fraction = ""] = text.split(".");
  const read = text.startsWith("-") ? undefined : timeOfNumber(Number(whole), rules);
  if (read === undefined || read instanceof Invalid) return incorrect("datetime", text);
  const hasSeconds = whole === "0" || (whole.length >= 9 && whole.length <= 14);
  const microsecond = hasSeconds ? parseFraction(fraction, fsp) : 0;
  const written = withType(read, tp, fsp);
  const time =
    microsecond === 1e6 ? nextSecond(written, rules) : withMicrosecond(written, microsecond);
  return time instanceof Invalid ? time : checkTime(time, rules);
}
