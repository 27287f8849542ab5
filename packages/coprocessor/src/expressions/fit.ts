// Makes a value fit the type that it is cast to, and reports what is lost as the statement asks.

import { type EvalContext, SqlError } from "../context.ts";
import { hasBinaryCollation } from "../types/collation.ts";
import {
  compareDecimals,
  formatDecimal,
  integerDigitsOf,
  largestDecimal,
  powerOfTen,
  roundDecimal,
  shownDecimal,
  withCountedDigits,
  zeroDecimal,
} from "../types/decimal.ts";
import { type FieldType, hasFlag, mysqlTypes } from "../types/field-type.ts";
import {
  absInt,
  clampInt,
  fitsInt,
  outOfRange,
  signedMin,
  truncatedMessage,
  wrapInt,
} from "../types/int.ts";
import { describeReal, roundToEven } from "../types/real.ts";
import { wrapsNegativeToUnsigned } from "../types/statement.ts";
import { characterCount, skipCharacters } from "../types/utf8.ts";
import { type Bytes, type Decimal, type Int, toInt } from "../types/value.ts";
import { resultBytesMax, tooLarge } from "./string/result-size.ts";
import { malformed } from "./typed.ts";

/** Reports an overflow as `error`, or as a warning that the value `shown` was truncated. */
export function overflowed(
  context: EvalContext,
  error: SqlError,
  typeName: string,
  shown: Bytes,
): void {
  if (context.has("truncateAsWarning")) context.truncated(1292, truncatedMessage(typeName, shown));
  else context.truncated(error.code, error.message);
}

/** Rounds half to even. */
export function realToInt(value: number, isUnsigned: boolean, context: EvalContext): Int {
  if (Number.isNaN(value)) return isUnsigned ? 0 : signedMin;
  const rounded = roundToEven(value) + 0;
  if (Number.isSafeInteger(rounded) && fitsInt(rounded, isUnsigned)) return rounded;
  const exact = toInt(BigInt(Math.max(-Number.MAX_VALUE, Math.min(rounded, Number.MAX_VALUE))));
  // The largest signed integer is no double, and the next double stands for it.
  if (fitsInt(exact, isUnsigned) || rounded === 2 ** 63) return clampInt(exact, isUnsigned);
  context.truncated(1690, `constant ${describeReal(rounded)} overflows bigint`);
  const wraps = isUnsigned && rounded < 0 && wrapsNegativeToUnsigned(context);
  return wraps ? wrapInt(clampInt(exact, false), true) : clampInt(exact, isUnsigned);
}

const float32Max = (2 - 2 ** -23) * 2 ** 127;

/** Rounds to the digits of a DOUBLE(M, D). A value out of range is always an error. */
export function fitReal(value: number, type: FieldType): number {
  let result = value;
  if (type.flen >= 0 && type.decimal >= 0) {
    const shift = Number(`1e${type.decimal}`);
    if (Number.isFinite(value * shift)) result = roundToEven(value * shift) / shift;
    if (Math.abs(result) > Number(`1e${type.flen - type.decimal}`) - 1 / shift)
      throw outOfRange("DOUBLE", "");
  }
  const isFloat = type.tp === mysqlTypes.float;
  if ((result < 0 && hasFlag(type, "unsigned")) || (isFloat && Math.abs(result) > float32Max)) {
    throw new SqlError(
      1690,
      `constant ${describeReal(result)} overflows ${isFloat ? "float" : "double"}`,
    );
  }
  return result;
}

/** More than any type of TiDB's asks for. It bounds the powers of ten that a request can cause. */
const precisionMax = 255;

/** Rounds to the type's scale, and clamps to its precision. */
export function fitDecimal(value: Decimal, type: FieldType, context: EvalContext): Decimal {
  const { flen: precision, decimal: scale } = type;
  let result = value;
  if (precision >= 0 && scale >= 0) {
    if (precision < scale)
      throw new SqlError(
        1427,
        "For float(M,D), double(M,D) or decimal(M,D), M must be >= D (column '').",
      );
    if (scale > precisionMax) throw malformed(`a decimal has ${scale} digits after the point`);
    if (value.scale !== scale) {
      result = roundDecimal(value, scale);
      if (value.countedDigits !== undefined)
        result = withCountedDigits(result, Math.max(value.countedDigits, integerDigitsOf(result)));
    }
    if (
      absInt(result.units) >= powerOfTen(Math.min(precision - scale, precisionMax) + result.scale)
    ) {
      result = largestDecimal(precision, scale, value.units < 0);
      context.truncated(1690, outOfRange("DECIMAL", `(${precision}, ${scale})`).message);
    } else if (value.scale > scale && compareDecimals(result, value) !== 0) {
      context.warn(1292, truncatedMessage("DECIMAL", formatDecimal(shownDecimal(value))));
    }
  }
  return result.units < 0 && hasFlag(type, "unsigned") ? zeroDecimal : result;
}

/** Cuts a string to the type's length, and pads a BINARY(N) with zeros. NULL if that is too long. */
export function fitString(text: Bytes, type: FieldType, context: EvalContext): Bytes | null {
  if (type.flen < 0) return text;
  if (text.length > type.flen) return cutString(text, type, context);
  if (type.tp !== mysqlTypes.string || !hasBinaryCollation(type)) return text;
  if (type.flen <= resultBytesMax) return text.padEnd(type.flen, "\0");
  const { code, message } = tooLarge("cast_as_binary");
  context.truncated(code, message);
  return null;
}

/** The length of a binary string or a TEXT counts bytes, and that of the others counts characters. */
function cutString(text: Bytes, type: FieldType, context: EvalContext): Bytes {
  const isBlob = type.tp >= mysqlTypes.tinyBlob && type.tp <= mysqlTypes.blob;
  const countsCharacters = type.charset !== "binary" && !isBlob;
  const length = countsCharacters ? characterCount(text) : text.length;
  if (length <= type.flen) return text;
  let end = countsCharacters ? skipCharacters(text, 0, type.flen) : type.flen;
  if (isBlob && type.charset !== "binary") {
    while (end > 0 && (text.charCodeAt(end) & 0xc0) === 0x80) end -= 1;
  }
  const isChar = type.tp === mysqlTypes.string || type.tp === mysqlTypes.varchar;
  const sizes = `field len ${type.flen}, data len ${length}`;
  if (!isChar || hasBinaryCollation(type) || /[^ \t\n\r]/.test(text.slice(end))) {
    context.truncated(1406, `Data Too Long, ${sizes}`);
  } else if (type.tp === mysqlTypes.varchar) {
    context.warn(1265, `Data truncated, ${sizes}`);
  }
  return text.slice(0, end);
}
