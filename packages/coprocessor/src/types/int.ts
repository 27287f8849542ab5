// 64-bit integers: exact arithmetic that stays in doubles while it can, ranges, and conversion from text.

import { type EvalContext, SqlError } from "../context.ts";
import { quoteValue, trimSpace } from "./number-text.ts";
import { type Bytes, type Int, toInt } from "./value.ts";

export const signedMin = -(2n ** 63n);
export const signedMax = 2n ** 63n - 1n;
export const unsignedMax = 2n ** 64n - 1n;

// These four have no range: the result may need more than 64 bits. Adding 0 turns -0 into 0.

export function addInts(a: Int, b: Int): Int {
  if (typeof a === "number" && typeof b === "number" && Number.isSafeInteger(a + b)) return a + b;
  return toInt(BigInt(a) + BigInt(b));
}

export function subtractInts(a: Int, b: Int): Int {
  if (typeof a === "number" && typeof b === "number" && Number.isSafeInteger(a - b)) return a - b;
  return toInt(BigInt(a) - BigInt(b));
}

export function multiplyInts(a: Int, b: Int): Int {
  if (typeof a === "number" && typeof b === "number" && Number.isSafeInteger(a * b))
    return a * b + 0;
  return toInt(BigInt(a) * BigInt(b));
}

/** Rounds towards zero. The divisor is not zero. */
export function divideInts(a: Int, b: Int): Int {
  if (typeof a === "number" && typeof b === "number") return (a - (a % b)) / b + 0;
  return toInt(BigInt(a) / BigInt(b));
}

/** Has the sign of the dividend. The divisor is not zero. */
export function remainderOf(a: Int, b: Int): Int {
  if (typeof a === "number" && typeof b === "number") return (a % b) + 0;
  return toInt(BigInt(a) % BigInt(b));
}

export function negateInt(value: Int): Int {
  return typeof value === "number" ? 0 - value : -value;
}

export function absInt(value: Int): Int {
  return value < 0 ? negateInt(value) : value;
}

export function compareNumbers(a: Int, b: Int): number {
  if (a < b) return -1;
  // NaN comes before every other real, and equals itself.
  return a > b ? 1 : Number(Number.isNaN(b)) - Number(Number.isNaN(a));
}

export function fitsInt(value: Int, isUnsigned: boolean): boolean {
  if (typeof value === "number") return !isUnsigned || value >= 0;
  return isUnsigned
    ? value >= 0n && value <= unsignedMax
    : value >= signedMin && value <= signedMax;
}

export function clampInt(value: Int, isUnsigned: boolean): Int {
  if (fitsInt(value, isUnsigned)) return value;
  if (isUnsigned) return value < 0 ? 0 : unsignedMax;
  return value < 0 ? signedMin : signedMax;
}

/** Reads the low 64 bits as a signed or an unsigned integer. */
export function wrapInt(value: Int, isUnsigned: boolean): Int {
  if (fitsInt(value, isUnsigned)) return value;
  return toInt(isUnsigned ? BigInt.asUintN(64, BigInt(value)) : BigInt.asIntN(64, BigInt(value)));
}

/** Parses an optional sign and decimal digits. */
export function intFromDigits(text: string): Int {
  return text.length <= 15 ? Number(text) + 0 : toInt(BigInt(text));
}

export function outOfRange(typeName: string, expression: string): SqlError {
  return new SqlError(1690, `${typeName} value is out of range in '${expression}'`);
}

export function intTypeName(isUnsigned: boolean): string {
  return isUnsigned ? "BIGINT UNSIGNED" : "BIGINT";
}

/** Reports that a text was only partly a value of the type, such as "INTEGER". */
export function truncatedValue(context: EvalContext, typeName: string, text: Bytes): void {
  context.truncated(1292, truncatedMessage(typeName, text));
}

export function truncatedMessage(typeName: string, text: Bytes): string {
  return `Truncated incorrect ${typeName} value: '${quoteValue(text)}'`;
}

/**
 * Parses the integer that a text starts with, as CAST does, and reports the rest as truncated. The
 * result may be out of range; past 21 digits it is not exact.
 */
export function parseIntPrefix(text: Bytes, context: EvalContext): Int {
  const trimmed = trimSpace(text);
  const match = /^([+-]?)0*(\d+)/.exec(trimmed);
  if (match?.[0].length !== trimmed.length) truncatedValue(context, "INTEGER", trimmed);
  return match === null ? 0 : intFromDigits(`${match[1]}${match[2]?.slice(0, 21)}`);
}
