// Casts among integers, reals, decimals and strings.

import { SqlError } from "../context.ts";
import {
  compareDecimals,
  decimalFromInt,
  decimalFromReal,
  decimalToReal,
  formatDecimal,
  parseDecimal,
  roundDecimal,
  shownDecimal,
  zeroDecimal,
} from "../types/decimal.ts";
import { mysqlTypes } from "../types/field-type.ts";
import {
  clampInt,
  fitsInt,
  intTypeName,
  outOfRange,
  parseIntPrefix,
  truncatedMessage,
  truncatedValue,
  wrapInt,
} from "../types/int.ts";
import { quoteValue, trimSpace } from "../types/number-text.ts";
import { describeReal, formatReal, parseReal } from "../types/real.ts";
import type { Bytes, Decimal, Int } from "../types/value.ts";
import { asResultOf, isUnsigned, unary } from "./build.ts";
import { type Call, type FunctionTable, returning } from "./call.ts";
import { fitDecimal, fitReal, fitString, overflowed, realToInt } from "./fit.ts";
import { isHybrid, mapValue } from "./typed.ts";

/** In a UNION, a negative number becomes 0 if the column is unsigned. */
function dropsNegatives(call: Call): boolean {
  return call.isInUnion && isUnsigned(call);
}

/** The number that an integer stands for in a real or a decimal. */
function reinterpretSign(value: Int, call: Call): Int {
  if (value >= 0 || !isUnsigned(call)) return value;
  return call.isInUnion ? 0 : wrapInt(value, true);
}

function decimalToInt(value: Decimal, call: Call): Int {
  const unsigned = isUnsigned(call);
  const { units } = roundDecimal(value, 0);
  if (fitsInt(units, unsigned)) return units;
  if (units < 0 && dropsNegatives(call)) return 0;
  const shown = formatDecimal(shownDecimal(value));
  overflowed(call.context, outOfRange(intTypeName(unsigned), shown), "DECIMAL", shown);
  return clampInt(units, unsigned);
}

/** The text's own sign decides its range. The 64 bits are then read as the result's type says. */
function stringToInt(text: Bytes, call: Call): Int {
  const { context } = call;
  const trimmed = trimSpace(text);
  const isNegative = trimmed.length > 1 && trimmed[0] === "-";
  if (isNegative && dropsNegatives(call)) return 0;
  const value = parseIntPrefix(trimmed, context);
  const unsigned = isUnsigned(call);
  if (!fitsInt(value, !isNegative)) {
    overflowed(
      context,
      outOfRange(intTypeName(!isNegative), quoteValue(trimmed)),
      "INTEGER",
      trimmed,
    );
  } else if (isNegative && unsigned) {
    context.warn(8031, "Cast to unsigned converted negative integer to it's positive complement");
  } else if (!fitsInt(value, unsigned)) {
    context.warn(
      8030,
      "Cast to signed converted positive out-of-range integer to its negative complement",
    );
  }
  return wrapInt(clampInt(value, !isNegative), unsigned);
}

function stringToDecimal(text: Bytes, call: Call): Decimal {
  const trimmed = trimSpace(text);
  if (trimmed[0] === "-" && dropsNegatives(call))
    return fitDecimal(zeroDecimal, call.type, call.context);
  const { value, problem } = parseDecimal(trimmed);
  if (problem === "overflow")
    call.context.truncated(1690, outOfRange("DECIMAL", quoteValue(trimmed)).message);
  else if (problem === "exponent") call.context.truncated(8029, "Bad Number");
  else if (problem === "invalid")
    truncatedValue(call.context, "DECIMAL", trimmed.replace(/^[+-]/, ""));
  else if (problem === "truncated") truncatedValue(call.context, "DECIMAL", trimmed);
  const fitted = fitDecimal(value, call.type, call.context);
  // The last 81 digits of a longer number leave no room after the point, even if they are zeros.
  return problem === "overflow" && compareDecimals(fitted, value) === 0 ? value : fitted;
}

function realToDecimal(real: number, call: Call): Decimal {
  if (call.isInUnion && real < 0) return zeroDecimal;
  if (!Number.isFinite(real))
    throw new SqlError(1292, truncatedMessage("DECIMAL", Number.isNaN(real) ? "NaN" : "Inf"));
  const { value, problem } = decimalFromReal(real);
  if (problem === "overflow") {
    overflowed(
      call.context,
      outOfRange("DECIMAL", describeReal(real)),
      "DECIMAL",
      describeReal(real),
    );
  }
  return value;
}

export const castFunctions: FunctionTable = {
  CastIntAsInt: unary("int", "int", (call) => {
    const unsigned = isUnsigned(call);
    return (value) =>
      call.isInUnion && unsigned && wrapInt(value, false) < 0 ? 0 : wrapInt(value, unsigned);
  }),
  CastRealAsInt: unary(
    "real",
    "int",
    (call) => (value) =>
      value < 0 && dropsNegatives(call) ? 0 : realToInt(value, isUnsigned(call), call.context),
  ),
  CastDecimalAsInt: unary("decimal", "int", (call) => (value) => decimalToInt(value, call)),
  CastStringAsInt: returning("int", (call) => {
    const arg = call.arg(0);
    if (isHybrid(arg.type)) return asResultOf(call, arg.as("int"));
    return mapValue(arg.as("string"), (text) => stringToInt(text, call));
  }),

  CastIntAsReal: unary("int", "real", (call) => (value) => Number(reinterpretSign(value, call))),
  CastRealAsReal: unary(
    "real",
    "real",
    (call) => (value) => (value < 0 && dropsNegatives(call) ? 0 : value),
  ),
  CastDecimalAsReal: unary(
    "decimal",
    "real",
    (call) => (value) => (value.units < 0 && dropsNegatives(call) ? 0 : decimalToReal(value)),
  ),
  CastStringAsReal: unary("string", "real", (call) => (text) => {
    const value = parseReal(text, call.context);
    return fitReal(value < 0 && dropsNegatives(call) ? 0 : value, call.type);
  }),

  CastIntAsDecimal: unary(
    "int",
    "decimal",
    (call) => (value) =>
      fitDecimal(decimalFromInt(reinterpretSign(value, call)), call.type, call.context),
  ),
  CastRealAsDecimal: unary(
    "real",
    "decimal",
    (call) => (value) => fitDecimal(realToDecimal(value, call), call.type, call.context),
  ),
  CastDecimalAsDecimal: unary(
    "decimal",
    "decimal",
    (call) => (value) =>
      fitDecimal(
        value.units < 0 && dropsNegatives(call) ? zeroDecimal : value,
        call.type,
        call.context,
      ),
  ),
  CastStringAsDecimal: unary("string", "decimal", (call) => (text) => stringToDecimal(text, call)),

  CastIntAsString: unary("int", "string", (call) => {
    const zero = call.arg(0).type.tp === mysqlTypes.year ? "0000" : "0";
    return (value) => fitString(value === 0 ? zero : String(value), call.type, call.context);
  }),
  CastRealAsString: unary("real", "string", (call) => {
    const isFloat32 = call.arg(0).type.tp === mysqlTypes.float;
    return (value) => fitString(formatReal(value, isFloat32), call.type, call.context);
  }),
  CastDecimalAsString: unary(
    "decimal",
    "string",
    ({ type, context }) =>
      (value) =>
        fitString(formatDecimal(value), type, context),
  ),
  CastStringAsString: unary(
    "string",
    "string",
    ({ type, context }) =>
      (text) =>
        fitString(text, type, context),
  ),
};
