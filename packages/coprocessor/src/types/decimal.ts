// Exact decimal arithmetic with MySQL's limits. MySQL stores a decimal as nine words of nine digits, with
// the point between two words, so the scale of a quotient and the digits that get cut depend on words.

import { SqlError } from "../context.ts";
import {
  absInt,
  addInts,
  compareNumbers,
  divideInts,
  intFromDigits,
  multiplyInts,
  negateInt,
  outOfRange,
  remainderOf,
} from "./int.ts";
import { trimSpace } from "./number-text.ts";
import { type Bytes, type Decimal, type Int, toInt } from "./value.ts";

export const wordDigits = 9;
export const wordsMax = 9;
/** The most digits after the point that a column or a result shows. */
export const scaleMax = 30;
const digitsMax = wordDigits * wordsMax;

export const zeroDecimal: Decimal = { units: 0, scale: 0 };

const powers = Array.from({ length: 2 * digitsMax }, (_, exponent) =>
  toInt(10n ** BigInt(exponent)),
);

/** Far more than any real scale. A request's types could otherwise ask for minutes of work. */
const exponentMax = 10_000;

export function powerOfTen(exponent: number): Int {
  if (exponent > exponentMax) throw new SqlError(1105, `a decimal cannot have ${exponent} digits`);
  return powers[exponent] ?? 10n ** BigInt(exponent);
}

export function wordsFor(digits: number): number {
  return Math.ceil(digits / wordDigits);
}

export function decimalFromInt(value: Int): Decimal {
  return { units: value, scale: 0 };
}

export function resultScaleOf(value: Decimal): number {
  return value.resultScale ?? value.scale;
}

function decimalOf(units: Int, scale: number, resultScale: number): Decimal {
  return scale === resultScale ? { units, scale } : { units, scale, resultScale };
}

export function printedScaleOf(value: Decimal): number {
  return value.printedScale ?? value.scale;
}

function printing(printedScale: number, value: Decimal): Decimal {
  return printedScale < value.scale ? { ...value, printedScale } : value;
}

export function signOfDecimal(value: Decimal): number {
  return value.residue ?? compareNumbers(value.units, 0);
}

/** The number of digits before the point, without leading zeros. */
export function integerDigitsOf(value: Decimal): number {
  return value.units === 0 ? 0 : Math.max(0, String(absInt(value.units)).length - value.scale);
}

/** The largest number of a precision and scale, or its negative. */
export function largestDecimal(precision: number, scale: number, isNegative: boolean): Decimal {
  const units = addInts(powerOfTen(precision), -1);
  return { units: isNegative ? negateInt(units) : units, scale };
}

/** The value in units of `10 ** -scale`, rounded towards zero. */
export function unitsAt(value: Decimal, scale: number): Int {
  if (scale === value.scale) return value.units;
  if (scale > value.scale) return multiplyInts(value.units, powerOfTen(scale - value.scale));
  return divideInts(value.units, powerOfTen(value.scale - scale));
}

export function compareDecimals(a: Decimal, b: Decimal): number {
  if (a.residue === -1 && signOfDecimal(b) >= 0) return -1;
  if (b.residue === -1 && signOfDecimal(a) >= 0) return 1;
  const scale = Math.max(a.scale, b.scale);
  return compareNumbers(unitsAt(a, scale), unitsAt(b, scale));
}

/** Rounds half away from zero. The scale may be negative, and is reduced if the digits would not fit. */
export function roundDecimal(value: Decimal, scale: number): Decimal {
  if (scale >= value.scale) {
    if (scale === value.scale && value.resultScale === undefined) return value;
    const kept = Math.min(scale, scaleThatFits(value));
    return { units: unitsAt(value, kept), scale: kept };
  }
  if (scale < -digitsMax) return zeroDecimal;
  const units = divideInts(addInts(unitsAt(value, scale + 1), value.units < 0 ? -5 : 5), 10);
  return scale >= 0 ? { units, scale } : decimalFromInt(multiplyInts(units, powerOfTen(-scale)));
}

/** Negative if the digits before the point alone are too many. */
function scaleThatFits(value: Decimal): number {
  return digitsMax - wordDigits * wordsFor(integerDigitsOf(value));
}

/** Cuts the digits after the point that do not fit, and throws if those before it do not. */
function fit(units: Int, scale: number, resultScale: number): Decimal {
  const value = decimalOf(units, scale, resultScale);
  if (typeof units === "number" && scale <= digitsMax) return value;
  const kept = scaleThatFits(value);
  if (kept < 0) throw outOfRange("DECIMAL", formatDecimal(value));
  return kept >= scale ? value : decimalOf(unitsAt(value, kept), kept, resultScale);
}

export function negateDecimal(value: Decimal): Decimal {
  if (value.residue !== undefined) return { ...value, residue: -value.residue };
  return { ...value, units: negateInt(value.units) };
}

/** Like the other operations, throws `SqlError` if the result has more than 81 digits before the point. */
export function addDecimals(a: Decimal, b: Decimal): Decimal {
  const scale = Math.max(a.scale, b.scale);
  const units = addInts(unitsAt(a, scale), unitsAt(b, scale));
  const sum = fit(units, scale, Math.max(resultScaleOf(a), resultScaleOf(b)));
  const isFraction = a.countedDigits === 0 && b.countedDigits === 0 && integerDigitsOf(sum) === 0;
  return printing(
    Math.max(printedScaleOf(a), printedScaleOf(b)),
    isFraction ? { ...sum, countedDigits: 0 } : sum,
  );
}

export function subtractDecimals(a: Decimal, b: Decimal): Decimal {
  return countedSum(a, negateDecimal(b));
}

/** For each factor, whether TiDB counts the zeros that fill its first word among its digits. */
export type Padding = readonly [boolean, boolean];

export function countedDigitsOf(value: Decimal, isPadded: boolean): number {
  const digits = value.countedDigits ?? Math.max(1, integerDigitsOf(value));
  return isPadded ? wordsFor(digits) * wordDigits : digits;
}

export function withCountedDigits(value: Decimal, countedDigits: number): Decimal {
  const { units, scale, resultScale, printedScale, residue } = value;
  // A spread is slow, and this runs for every row.
  return (resultScale ?? printedScale ?? residue) === undefined
    ? { units, scale, countedDigits }
    : { ...value, countedDigits };
}

/** The digits before the point, rounded up to whole words. */
function digitsInWords({ units, scale }: Decimal): number {
  const size = absInt(units);
  let digits = 0;
  while (size >= powerOfTen(digits + scale)) digits += wordDigits;
  return digits;
}

/** TiDB and TiKV drop the leading zeros of a column's value only in whole words. */
export function columnDecimal(value: Decimal, precision: number): Decimal {
  if (precision < value.scale) return value;
  return withCountedDigits(value, Math.min(digitsInWords(value), precision - value.scale));
}

/** A sum has whole words before the point. Terms of opposite signs first lose their empty ones. */
export function countedSum(a: Decimal, b: Decimal): Decimal {
  const sum = addDecimals(a, b);
  const kept =
    a.units < 0 === b.units < 0
      ? Math.max(countedDigitsOf(a, true), countedDigitsOf(b, true))
      : Math.max(digitsInWords(a), digitsInWords(b));
  return withCountedDigits(sum, Math.max(kept, digitsInWords(sum)));
}

/** If the product has too many words, both factors lose their last ones, even before the point. */
function productThatFits(a: Decimal, b: Decimal, padding: Padding): Decimal {
  if (wordsFor(a.scale) > wordsFor(b.scale)) return productThatFits(b, a, [padding[1], padding[0]]);
  const exact = { units: multiplyInts(a.units, b.units), scale: a.scale + b.scale };
  if ((typeof exact.units === "number" && exact.scale <= scaleMax) || b.scale === 0) return exact;
  const wholeWords = wordsFor(countedDigitsOf(a, padding[0]) + countedDigitsOf(b, padding[1]));
  const excess = wholeWords + wordsFor(a.scale) + wordsFor(b.scale) - wordsMax;
  if (excess <= 0) return exact;
  const lost = excess >> 1;
  const keep = ({ scale }: Decimal, words: number): number =>
    Math.min(scale, (wordsFor(scale) - words) * wordDigits);
  const [scaleA, scaleB] = [keep(a, lost), keep(b, excess - lost)];
  const cut = {
    units: multiplyInts(unitsAt(a, scaleA), unitsAt(b, scaleB)),
    scale: scaleA + scaleB,
  };
  const scale = Math.max(0, Math.min(exact.scale, (wordsMax - wholeWords) * wordDigits));
  return { units: unitsAt(cut, scale), scale };
}

export function multiplyDecimals(
  a: Decimal,
  b: Decimal,
  padding: Padding = [false, false],
): Decimal {
  const resultScale = Math.min(resultScaleOf(a) + resultScaleOf(b), scaleMax);
  const exact = productThatFits(a, b, padding);
  if (exact.units === 0 && a.units < 0 !== b.units < 0) return { units: 0, scale: resultScale };
  if (exact.scale <= scaleMax + 1) return fit(exact.units, exact.scale, resultScale);
  const scale = Math.min(exact.scale, wordsFor(scaleMax + 1) * wordDigits);
  const product = printing(scaleMax + 1, fit(unitsAt(exact, scale), scale, resultScale));
  const isLost = product.units === 0 && exact.units !== 0;
  return isLost ? { ...product, residue: signOfDecimal(exact) } : product;
}

/** The scale to which MySQL computes a quotient, if there is room. */
export function quotientScale(a: Decimal, b: Decimal, scaleIncrement: number): number {
  const words = Math.max(
    wordsFor(a.scale) + wordsFor(b.scale),
    wordsFor(printedScaleOf(a) + printedScaleOf(b) + scaleIncrement),
  );
  return words * wordDigits;
}

/** The divisor is not zero. `scaleIncrement` is MySQL's `div_precision_increment`. */
export function divideDecimals(a: Decimal, b: Decimal, scaleIncrement: number): Decimal {
  const resultScale = Math.min(resultScaleOf(a) + scaleIncrement, scaleMax);
  if (a.units === 0) return { units: 0, scale: resultScale, countedDigits: 0 };
  const scale = quotientScale(a, b, scaleIncrement);
  const quotient = fit(divideInts(unitsAt(a, scale + b.scale), b.units), scale, resultScale);
  return { ...quotient, countedDigits: integerDigitsOf(quotient) };
}

/** The divisor is not zero. */
export function decimalRemainder(a: Decimal, b: Decimal): Decimal {
  const resultScale = Math.max(resultScaleOf(a), resultScaleOf(b));
  if (a.units === 0) return { units: 0, scale: resultScale };
  const scale = Math.max(a.scale, b.scale);
  const remainder = fit(remainderOf(unitsAt(a, scale), unitsAt(b, scale)), scale, resultScale);
  const countedDigits = Math.min(
    wordsFor(integerDigitsOf(remainder)) * wordDigits,
    integerDigitsOf(b),
  );
  return printing(Math.max(printedScaleOf(a), printedScaleOf(b)), { ...remainder, countedDigits });
}

/** Shows more digits than a client sees, as CAST does. */
export function formatDecimal(value: Decimal): string {
  const scale = printedScaleOf(value);
  const units = unitsAt(value, scale);
  if (scale === 0) return String(units);
  const digits = String(absInt(units)).padStart(scale + 1, "0");
  return `${signOfDecimal(value) < 0 ? "-" : ""}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}

/** The value as a client sees it. */
export function shownDecimal(value: Decimal): Decimal {
  return roundDecimal(value, resultScaleOf(value));
}

/** A text that is the same for equal numbers, whatever their scales. */
export function decimalKey({ units, scale }: Decimal): string {
  const text = formatDecimal({ units, scale });
  return scale === 0 ? text : text.replace(/\.?0*$/, "");
}

/** TiDB rounds a quotient of up to 12 digits as a double, so it can be -0, and a half can go down. */
function shortQuotientToReal({ units, resultScale = wordDigits }: Decimal): number {
  const size = Math.abs(Number(units));
  const unit = Number(powerOfTen(resultScale));
  const rounded = Math.round((Math.floor(size / 1e9) + (size % 1e9) * 1e-9) * unit) / unit;
  return units < 0 ? -rounded : rounded;
}

export function decimalToReal(value: Decimal): number {
  const { scale, countedDigits = wordDigits } = value;
  if (scale === wordDigits && resultScaleOf(value) < scale && countedDigits + scale <= 12)
    return shortQuotientToReal(value);
  const shown = shownDecimal(value);
  const divisor = powerOfTen(shown.scale);
  if (typeof shown.units === "number" && typeof divisor === "number") return shown.units / divisor;
  return Number(formatDecimal(shown));
}

export interface ParsedDecimal {
  readonly value: Decimal;
  /**
   * "invalid": the text starts with no number. "truncated": something follows the number, or digits after
   * the point were cut. "overflow": there are too many digits before it. "exponent": the exponent
   * exceeds 64 bits.
   */
  readonly problem?: "invalid" | "truncated" | "overflow" | "exponent";
}

/** Parses the number that a text starts with. */
export function parseDecimal(text: Bytes): ParsedDecimal {
  const [prefix = "", sign = "", whole = "", fraction = ""] =
    /^[ \t]*([+-]?)(\d*)(?:\.(\d*))?/.exec(text) ?? [];
  if (whole === "" && fraction === "") return { value: zeroDecimal, problem: "invalid" };
  const keptWhole = whole.slice(-digitsMax);
  const keptFraction = fraction.slice(0, digitsMax - wordDigits * wordsFor(keptWhole.length));
  const value = {
    units: intFromDigits(sign + keptWhole + keptFraction),
    scale: keptFraction.length,
  };
  let parsed: ParsedDecimal = { value };
  if (keptWhole !== whole) parsed = { value, problem: "overflow" };
  else if (keptFraction !== fraction) parsed = { value, problem: "truncated" };
  const rest = text.slice(prefix.length);
  if (rest[0] === "e" || rest[0] === "E") return applyExponent(parsed, trimSpace(rest.slice(1)));
  return trimSpace(rest) === "" ? parsed : { value, problem: "truncated" };
}

function applyExponent(mantissa: ParsedDecimal, text: Bytes): ParsedDecimal {
  const digits = /^[+-]?\d+/.exec(text)?.[0];
  const parsed: ParsedDecimal =
    digits === text ? mantissa : { value: mantissa.value, problem: "truncated" };
  const exponent = Number(digits ?? 0);
  const { units, scale } = parsed.value;
  if (Math.abs(exponent) >= 2 ** 64) return { value: zeroDecimal, problem: "exponent" };
  const overflow: ParsedDecimal = {
    value: largestDecimal(digitsMax, 0, units < 0),
    problem: "overflow",
  };
  if (exponent >= 2 ** 30) return overflow;
  if (exponent === 0 || parsed.problem === "overflow") return parsed;
  if (exponent < -(2 ** 30)) return { value: zeroDecimal, problem: "truncated" };
  if (units === 0) return { ...parsed, value: zeroDecimal };

  // Moving the point drops the zeros at the end.
  const significant = String(units).replace(/0+$/, "");
  const shifted = {
    units: intFromDigits(significant),
    scale: scale - exponent - (String(units).length - significant.length),
  };
  const room = scaleThatFits(shifted);
  if (room < 0) return overflow;
  if (shifted.scale <= 0) return { ...parsed, value: decimalFromInt(unitsAt(shifted, 0)) };
  if (shifted.scale <= room) return { ...parsed, value: shifted };
  const isLost = shifted.scale - room >= String(absInt(shifted.units)).length;
  return { value: isLost ? zeroDecimal : roundDecimal(shifted, room), problem: "truncated" };
}

/** Uses the shortest digits that identify the number. */
export function decimalFromReal(value: number): ParsedDecimal {
  return parseDecimal(String(value));
}
