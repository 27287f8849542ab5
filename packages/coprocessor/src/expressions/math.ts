// Mathematical functions, CONV, CRC32 and RAND with a seed.

import { crc32 } from "node:zlib";
import type { EvalContext } from "../context.ts";
import {
  compareDecimals,
  countedDigitsOf,
  decimalFromInt,
  negateDecimal,
  roundDecimal,
  signOfDecimal,
  unitsAt,
  withCountedDigits,
} from "../types/decimal.ts";
import { hasFlag, mysqlTypes } from "../types/field-type.ts";
import {
  absInt,
  addInts,
  fitsInt,
  outOfRange,
  signedMax,
  signedMin,
  unsignedMax,
  wrapInt,
} from "../types/int.ts";
import { quoteValue, trimSpace } from "../types/number-text.ts";
import { describeReal, formatReal, roundToEven } from "../types/real.ts";
import type { Bytes, Decimal, Int } from "../types/value.ts";
import { binary, isUnsigned, unary } from "./build.ts";
import { type FunctionTable, returning, type SqlFunction } from "./call.ts";
import type { Expression } from "./expression.ts";
import { exp, log, log2, log10, power } from "./real-math.ts";
import { angleOf, arcsine, arctangent, cosine, sine, tangent } from "./real-trigonometry.ts";

const sameInt = unary("int", "int", (call) => (value) => wrapInt(value, isUnsigned(call)));
const intAsDecimal = unary("int", "decimal", () => decimalFromInt);

function ofReal(apply: (value: number) => number | null): SqlFunction {
  return unary("real", "real", () => apply);
}

/** The next integer upwards (1) or downwards (-1). */
function integerTowards(direction: 1 | -1, value: Decimal): Int {
  const whole = unitsAt(value, 0);
  return compareDecimals(value, decimalFromInt(whole)) === direction
    ? addInts(whole, direction)
    : whole;
}

function roundingFunctions(
  name: string,
  direction: 1 | -1,
  roundReal: (value: number) => number,
): FunctionTable {
  return {
    [`${name}IntToInt`]: sameInt,
    [`${name}IntToDec`]: intAsDecimal,
    [`${name}Real`]: ofReal(roundReal),
    [`${name}DecToDec`]: unary(
      "decimal",
      "decimal",
      () => (value) => decimalFromInt(integerTowards(direction, value)),
    ),
    [`${name}DecToInt`]: unary("decimal", "int", (call) => (value) => {
      const result = integerTowards(direction, value);
      if (!fitsInt(result, false)) throw outOfRange("BIGINT", String(result));
      return wrapInt(result, isUnsigned(call));
    }),
  };
}

function invalidLogarithm(context: EvalContext): null {
  context.warn(3020, "Invalid argument for logarithm");
  return null;
}

function logarithm(apply: (value: number) => number): SqlFunction {
  return unary(
    "real",
    "real",
    ({ context }) =>
      (value) =>
        value <= 0 ? invalidLogarithm(context) : apply(value),
  );
}

function finite(result: number, describeCall: () => string): number {
  if (!Number.isFinite(result)) throw outOfRange("DOUBLE", describeCall());
  return result;
}

/** The first number of MySQL's generator. */
function firstRandom(seed: Int): number {
  const modulus = 2 ** 30 - 1;
  const low = Number(BigInt.asUintN(32, BigInt(seed)));
  const first = ((Math.imul(low, 0x1_0001) + 55_555_555) >>> 0) % modulus;
  const second = (Math.imul(low, 0x1000_0001) >>> 0) % modulus;
  return ((3 * first + second) % modulus) / modulus;
}

/** A negative base makes the number on its side signed. */
function convertBase(text: Bytes, fromBase: number, toBase: number): Bytes | null {
  const from = Math.abs(fromBase);
  const to = Math.abs(toBase);
  if (from < 2 || from > 36 || to < 2 || to > 36) return null;
  const trimmed = trimSpace(text);
  const start = trimmed[0] === "-" || trimmed[0] === "+" ? 1 : 0;
  let end = start;
  while (!Number.isNaN(Number.parseInt(trimmed.charAt(end), from))) end += 1;
  const digits = trimmed.slice(start, end);
  let value = 0n;
  for (const digit of digits) {
    value = value * BigInt(from) + BigInt(Number.parseInt(digit, from));
    if (value > unsignedMax) throw outOfRange("BIGINT UNSIGNED", quoteValue(digits));
  }
  if (trimmed[0] === "-") value = -value;
  if (fromBase < 0 && !fitsInt(value, false)) value = value < 0n ? signedMin : signedMax;
  return wrapInt(value, toBase > 0)
    .toString(to)
    .toUpperCase();
}

/**
 * Returns the hexadecimal digits of a literal such as x'ff' or b'11', or null for any other expression.
 * TiDB sends it as a string, but unlike a real one, its type has a scale and three times its length.
 */
function binaryLiteralDigits({ literal, type }: Expression): Bytes | null {
  if (type.tp !== mysqlTypes.varString || !hasFlag(type, "binary")) return null;
  const bytes = literal?.value;
  if (typeof bytes !== "string" || type.decimal !== 0 || type.flen !== 3 * bytes.length)
    return null;
  return Buffer.from(bytes, "latin1").toString("hex");
}

export const mathFunctions: FunctionTable = {
  AbsInt: unary("int", "int", () => (value) => {
    if (value === signedMin) throw outOfRange("BIGINT", `abs(${value})`);
    return absInt(value);
  }),
  AbsUInt: sameInt,
  AbsReal: ofReal(Math.abs),
  AbsDecimal: unary(
    "decimal",
    "decimal",
    // TiDB subtracts a negative value from 0, which fills its first word.
    () => (value) =>
      signOfDecimal(value) < 0
        ? withCountedDigits(negateDecimal(value), countedDigitsOf(value, true))
        : value,
  ),
  Sign: unary("real", "int", () => (value) => Math.sign(value) || 0),
  ...roundingFunctions("Ceil", 1, Math.ceil),
  ...roundingFunctions("Floor", -1, Math.floor),
  RoundInt: sameInt,
  RoundReal: ofReal((value) => (Number.isNaN(value) ? 0 : roundToEven(value))),
  RoundDec: unary("decimal", "decimal", () => (value) => roundDecimal(value, 0)),

  Sqrt: ofReal((value) => (value < 0 ? null : Math.sqrt(value))),
  Pow: binary(
    "real",
    "real",
    () => (a, b) => finite(power(a, b), () => `pow(${formatReal(a)}, ${formatReal(b)})`),
  ),
  Exp: ofReal((value) => finite(exp(value), () => `exp(${describeReal(value)})`)),
  Log1Arg: logarithm(log),
  Log2: logarithm(log2),
  Log10: logarithm(log10),
  Log2Args: binary(
    "real",
    "real",
    ({ context }) =>
      (base, value) =>
        base <= 0 || base === 1 || value <= 0 ? invalidLogarithm(context) : log(value) / log(base),
  ),

  PI: returning("real", () => () => Math.PI),
  Degrees: ofReal((value) => (value * 180) / Math.PI),
  Radians: ofReal((value) => value * (Math.PI / 180)),
  Sin: ofReal(sine),
  Cos: ofReal(cosine),
  Cot: ofReal((value) => finite(1 / tangent(value), () => `cot(${formatReal(value)})`)),
  Asin: ofReal((value) => (Math.abs(value) > 1 ? null : arcsine(value))),
  Acos: ofReal((value) => (Math.abs(value) > 1 ? null : Math.PI / 2 - arcsine(value))),
  Atan1Arg: ofReal(arctangent),
  Atan2Args: binary("real", "real", () => angleOf),

  CRC32: unary("string", "int", () => (value) => crc32(Buffer.from(value, "latin1"))),
  RandWithSeedFirstGen: returning("real", (call) => {
    const seed = call.arg(0).as("int");
    return (row) => firstRandom(seed(row) ?? 0);
  }),
  Conv: returning("string", (call) => {
    const number = call.arg(0).as("string");
    const digits = binaryLiteralDigits(call.arg(0));
    const fromBase = call.arg(1).as("int");
    const toBase = call.arg(2).as("int");
    return (row) => {
      const from = fromBase(row);
      const to = toBase(row);
      if (from === null || to === null) return null;
      const base = Number(wrapInt(from, false));
      const text = digits === null ? number(row) : convertBase(digits, 16, base);
      return text === null ? null : convertBase(text, base, Number(wrapInt(to, false)));
    };
  }),
};
