// Powers and logarithms that round as TiDB's do. TiDB folds `POW(1.1, 3)` itself and compares it with what
// the store computes for `POW(a, 3)`, so the last bit matters, and JavaScript's functions round otherwise.
// The reference is Go on x86-64; on other processors it rounds some results differently itself.

import { roundToEven } from "../types/real.ts";

/** Splits a positive number into a fraction in [0.5, 1) and a power of two. */
export function split(value: number): { fraction: number; exponent: number } {
  let exponent = Math.floor(Math.log2(value)) + 1;
  if (timesPowerOfTwo(value, -exponent) < 0.5) exponent -= 1;
  return { fraction: timesPowerOfTwo(value, -exponent), exponent };
}

/** In two steps, because the power alone may be out of range. */
function timesPowerOfTwo(value: number, exponent: number): number {
  const half = Math.trunc(exponent / 2);
  return value * 2 ** half * 2 ** (exponent - half);
}

/** The highest coefficient comes first. */
export function polynomial(coefficients: readonly number[], x: number): number {
  return coefficients.reduce((sum, coefficient) => sum * x + coefficient);
}

/** The upper half of a number's bits, so that products of such halves are exact. */
function upperHalf(value: number): number {
  const scaled = value * (2 ** 27 + 1);
  return scaled - (scaled - value);
}

/** `a * b + c` without rounding the product, by Dekker's method. */
function multiplyAdd(a: number, b: number, c: number): number {
  const highA = upperHalf(a);
  const highB = upperHalf(b);
  const product = a * b;
  const productError =
    highA * highB - product + highA * (b - highB) + (a - highA) * highB + (a - highA) * (b - highB);
  const sum = product + c;
  const added = sum - product;
  return sum + (product - (sum - added) + (c - added) + productError);
}

const taylorTerms = [40_320, 5040, 720, 120, 24, 6, 2, 1].map((factorial) => 1 / factorial);

/** Sums the Taylor series for a sixteenth of what is left after the powers of two, and squares four times. */
export function exp(value: number): number {
  if (Math.abs(value) > 750) return Math.exp(value);
  const twos = roundToEven(value * Math.LOG2E);
  const rest =
    multiplyAdd(-twos, 2.8235290563031577e-13, multiplyAdd(-twos, 0.693147180559663, value)) / 16;
  let excess = rest * taylorTerms.reduce((sum, term) => multiplyAdd(sum, rest, term));
  for (let squarings = 0; squarings < 3; squarings += 1) excess *= excess + 2;
  return timesPowerOfTwo(multiplyAdd(excess, excess + 2, 1), twos);
}

// The coefficients and the two parts of ln 2 are those of Sun's fdlibm.
const oddLogTerms = [
  0.14798198605116586, 0.1818357216161805, 0.2857142874366239, 0.6666666666666735,
];
const evenLogTerms = [0.15313837699209373, 0.22222198432149784, 0.3999999999940942];
const ln2High = 0.6931471803691238;
const ln2Low = 1.9082149292705877e-10;

const normalMin = 2 ** -1022;

/** Go reads the bits of a subnormal number as if they had the leading 1 of a normal one. */
function splitBits(value: number): ReturnType<typeof split> {
  return value < normalMin
    ? { fraction: 0.5 + value / normalMin / 2, exponent: -1022 }
    : split(value);
}

export function log(value: number): number {
  if (!(value > 0 && Number.isFinite(value))) return Math.log(value);
  const { fraction, exponent } = splitBits(value);
  const isSmall = fraction <= Math.SQRT1_2;
  const twos = exponent - Number(isSmall);
  const excess = fraction * (isSmall ? 2 : 1) - 1;
  const ratio = excess / (2 + excess);
  const square = ratio * ratio;
  const fourth = square * square;
  const series =
    square * polynomial(oddLogTerms, fourth) + fourth * polynomial(evenLogTerms, fourth);
  const half = 0.5 * excess * excess;
  return twos * ln2High - (half - (ratio * (half + series) + twos * ln2Low) - excess);
}

export function log2(value: number): number {
  if (!Number.isFinite(value)) return Math.log2(value);
  const { fraction, exponent } = split(value);
  return fraction === 0.5 ? exponent - 1 : exponent + log(fraction) * Math.LOG2E;
}

export function log10(value: number): number {
  return log(value) * Math.LOG10E;
}

/** Raises to the whole part of the exponent by repeated squaring, and to the rest by logarithms. */
export function power(base: number, exponent: number): number {
  if (base === 1 || (base === -1 && Math.abs(exponent) === Number.POSITIVE_INFINITY)) return 1;
  if (base === 0 || Math.abs(exponent) >= 2 ** 63 || !Number.isFinite(base))
    return base ** exponent;
  if (Math.abs(exponent) === 0.5) return exponent > 0 ? Math.sqrt(base) : 1 / Math.sqrt(base);
  const size = Math.abs(exponent);
  let whole = size % 1 > 0.5 ? Math.ceil(size) : Math.floor(size);
  let product = size === whole ? 1 : exp((size - whole) * log(base));
  if (base < 0 && whole % 2 === 1) product = -product;
  // The powers of two are counted apart, so that no intermediate result overflows.
  let twos = 0;
  let { fraction: square, exponent: squareTwos } = split(Math.abs(base));
  for (; whole > 0; whole = Math.floor(whole / 2)) {
    if (whole % 2 === 1) {
      product *= square;
      twos += squareTwos;
    }
    const isSmall = square * square < 0.5;
    square = square * square * (isSmall ? 2 : 1);
    squareTwos = 2 * squareTwos - Number(isSmall);
  }
  return exponent < 0 ? timesPowerOfTwo(1 / product, -twos) : timesPowerOfTwo(product, twos);
}
