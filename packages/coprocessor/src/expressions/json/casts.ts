// Casts from and to JSON.

import { hasBinaryCollation } from "../../types/collation.ts";
import {
  decimalFromInt,
  decimalFromReal,
  decimalToReal,
  type ParsedDecimal,
  parseDecimal,
  roundDecimal,
} from "../../types/decimal.ts";
import { makeDuration } from "../../types/duration.ts";
import { durationOfTime, parseDuration } from "../../types/duration-parse.ts";
import { hasFlag, mysqlTypes } from "../../types/field-type.ts";
import {
  clampInt,
  fitsInt,
  intTypeName,
  outOfRange,
  truncatedValue,
  wrapInt,
} from "../../types/int.ts";
import {
  contentOf,
  isJsonNull,
  jsonDouble,
  jsonFalse,
  jsonInt,
  jsonOpaque,
  jsonString,
  jsonTrue,
  jsonTypes,
  numberOf,
} from "../../types/json.ts";
import { formatJson, isQuoted, isValidJson, parseJson, unquote } from "../../types/json-text.ts";
import { durationOfJson, jsonDuration, jsonTime, timeOfJson } from "../../types/json-time.ts";
import { trimSpace } from "../../types/number-text.ts";
import { parseReal, realPrefix } from "../../types/real.ts";
import { wrapsNegativeToUnsigned } from "../../types/statement.ts";
import { dateOf, fspOf, withType } from "../../types/time.ts";
import { orNull, reject, timeRulesOf } from "../../types/time-check.ts";
import { parseTime } from "../../types/time-parse.ts";
import type { Bytes, Decimal, Duration, Int, Json, Time } from "../../types/value.ts";
import { isUnsigned, unary } from "../build.ts";
import type { Call, FunctionTable } from "../call.ts";
import { fitDecimal, fitString, realToInt } from "../fit.ts";
import { checkResultSize } from "../string/result-size.ts";
import { durationAsTime } from "../time/casts.ts";
import { isHybrid } from "../typed.ts";

/** Returns the number of a number or a boolean, and reports any other value, which counts as 0. */
function numberOrZero(json: Json, { context }: Call, typeName: string): Int {
  const { typeCode } = json;
  if (typeCode === jsonTypes.int || typeCode === jsonTypes.uint || typeCode === jsonTypes.double) {
    return numberOf(json);
  }
  if (typeCode === jsonTypes.literal && !isJsonNull(json))
    return Number(json.bytes.equals(jsonTrue.bytes));
  truncatedValue(context, typeName, formatJson(json));
  return 0;
}

/** Unlike in a cast of a SQL string, an empty text is reported. */
function textAsReal(text: Bytes, { context }: Call): number {
  if (trimSpace(text) === "") truncatedValue(context, "DOUBLE", "");
  return parseReal(text, context);
}

/** Unlike in a cast of a SQL string, a fraction and an exponent count. The sign decides the range. */
function textAsInt(text: Bytes, call: Call): Int {
  const trimmed = trimSpace(text);
  const prefix = realPrefix.exec(trimmed)?.[0];
  if (prefix !== trimmed) truncatedValue(call.context, "DOUBLE", trimmed);
  const { units } = roundDecimal(parseDecimal(prefix ?? "0").value, 0);
  const unsigned = !text.startsWith("-");
  if (!fitsInt(units, unsigned)) {
    call.context.truncated(1690, outOfRange(intTypeName(unsigned), String(units)).message);
  }
  return wrapInt(clampInt(units, unsigned), isUnsigned(call));
}

function jsonAsInt(json: Json, call: Call): Int {
  const { context } = call;
  const unsigned = isUnsigned(call);
  if (json.typeCode === jsonTypes.string) return textAsInt(contentOf(json), call);
  const value = numberOrZero(json, call, "INTEGER");
  if (json.typeCode === jsonTypes.double) return realToInt(Number(value), unsigned, context);
  if (fitsInt(value, unsigned) || (unsigned && wrapsNegativeToUnsigned(context)))
    return wrapInt(value, unsigned);
  context.truncated(1690, `constant ${value} overflows bigint`);
  return clampInt(value, unsigned);
}

function jsonAsDecimal(json: Json, call: Call): Decimal {
  const reported = ({ value, problem }: ParsedDecimal): Decimal => {
    if (problem === "overflow")
      call.context.truncated(1690, outOfRange("DECIMAL", formatJson(json)).message);
    else if (problem === "truncated") call.context.truncated(1265, "Data truncated");
    else if (problem !== undefined)
      truncatedValue(call.context, "DECIMAL", textOf(json) ?? formatJson(json));
    return value;
  };
  if (json.typeCode === jsonTypes.string) return reported(parseDecimal(contentOf(json)));
  if (json.typeCode === jsonTypes.double) return reported(decimalFromReal(Number(numberOf(json))));
  return decimalFromInt(numberOrZero(json, call, "DECIMAL"));
}

/** Returns the content of a string. TiDB removes a second pair of quotes too. */
function textOf(json: Json): Bytes | undefined {
  if (json.typeCode !== jsonTypes.string) return undefined;
  const text = contentOf(json);
  return isQuoted(text) && isValidJson(text) ? unquote(text) : text;
}

function jsonAsTime(call: Call): (json: Json) => Time | null {
  const { context, type } = call;
  const rules = timeRulesOf(context);
  const fsp = fspOf(type.decimal);
  const isDate = type.tp === mysqlTypes.date;
  const fromDuration = durationAsTime(call);
  const finish = (time: Time | null): Time | null =>
    time !== null && isDate ? dateOf(time) : time;
  return (json) => {
    const time = timeOfJson(json);
    if (time !== undefined) return finish(withType(time, type.tp, fsp));
    const duration = durationOfJson(json);
    if (duration !== undefined) return fromDuration(duration);
    const text = textOf(json);
    if (text !== undefined) return finish(orNull(context, parseTime(text, type.tp, fsp, rules)));
    truncatedValue(context, isDate ? "date" : "datetime", formatJson(json));
    return null;
  };
}

function jsonAsDuration(call: Call): (json: Json) => Duration | null {
  const { context, type } = call;
  const rules = timeRulesOf(context);
  const fsp = fspOf(type.decimal);
  return (json) => {
    const time = timeOfJson(json);
    if (time !== undefined) return durationOfTime(withType(time, time.tp, fsp), fsp);
    const text = textOf(json);
    if (text !== undefined) {
      const { duration, invalid } = parseDuration(text, fsp, rules);
      if (invalid !== undefined) reject(context, invalid);
      // In TiDB, a text that is no time gives zero here, and not NULL. Row by row that zero has no
      // fraction, and the warning makes a function such as IF go row by row.
      return duration ?? makeDuration(0, call.skipsArguments ? 0 : fsp);
    }
    const duration = durationOfJson(json);
    if (duration !== undefined)
      return call.isRowByRow ? duration : makeDuration(duration.microseconds, fsp);
    truncatedValue(context, "TIME", formatJson(json));
    return null;
  };
}

function stringAsJson(call: Call): (text: Bytes) => Json {
  const { type } = call.arg(0);
  if (!hasBinaryCollation(type) || isHybrid(type))
    return hasFlag(call.type, "parseToJson") ? parseJson : jsonString;
  if (type.tp !== mysqlTypes.string || type.flen <= 0) return (bytes) => jsonOpaque(type.tp, bytes);
  checkResultSize("cast_as_json", type.flen);
  return (bytes) => jsonOpaque(type.tp, bytes.slice(0, type.flen).padEnd(type.flen, "\0"));
}

/** Cuts a text to the length of a cast's type. Unlike that of a number, it is never padded. */
export function cutToType(text: Bytes, { type, context }: Call): Bytes | null {
  return text.length > type.flen ? fitString(text, type, context) : text;
}

export const jsonCasts: FunctionTable = {
  CastIntAsJson: unary("int", "json", (call) => {
    const argument = call.arg(0);
    if (hasFlag(argument.type, "isBoolean")) return (value) => (value === 0 ? jsonFalse : jsonTrue);
    const unsigned = isUnsigned(argument) || argument.type.tp === mysqlTypes.year;
    return (value) => jsonInt(value, unsigned);
  }),
  CastRealAsJson: unary("real", "json", () => jsonDouble),
  CastDecimalAsJson: unary("decimal", "json", () => (value) => jsonDouble(decimalToReal(value))),
  CastStringAsJson: unary("string", "json", stringAsJson),
  CastTimeAsJson: unary("time", "json", () => jsonTime),
  CastDurationAsJson: unary("duration", "json", () => jsonDuration),
  CastJsonAsJson: unary("json", "json", () => (json) => json),

  CastJsonAsInt: unary("json", "int", (call) => (json) => jsonAsInt(json, call)),
  CastJsonAsReal: unary(
    "json",
    "real",
    (call) => (json) =>
      json.typeCode === jsonTypes.string
        ? textAsReal(contentOf(json), call)
        : Number(numberOrZero(json, call, "FLOAT")),
  ),
  CastJsonAsDecimal: unary(
    "json",
    "decimal",
    (call) => (json) => fitDecimal(jsonAsDecimal(json, call), call.type, call.context),
  ),
  CastJsonAsString: unary("json", "string", (call) => (json) => cutToType(formatJson(json), call)),
  CastJsonAsTime: unary("json", "time", jsonAsTime),
  CastJsonAsDuration: unary("json", "duration", jsonAsDuration),
};
