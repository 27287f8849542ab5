// Trigonometry that rounds as TiDB's does (see real-math.ts), with the approximations of Stephen Moshier's
// Cephes library.

import { polynomial, split } from "./real-math.ts";

const sineTerms = [
  1.5896230157654656e-10, -2.5050747762857807e-8, 0.0000027557313621385722, -0.0001984126982958954,
  0.008333333333322118, -0.1666666666666663,
];
const cosineTerms = [
  -1.1358536521387682e-11, 2.087570084197473e-9, -2.755731417929674e-7, 0.000024801587288851704,
  -0.0013888888888873056, 0.041666666666666595,
];
const tangentNumerator = [-13093.693918138379, 1153516.6483858742, -17956525.197648488];
const tangentDenominator = [
  1, 13681.296347069296, -1320892.3444021097, 25008380.18233579, -53869575.592945464,
];
const arctangentNumerator = [
  -0.8750608600031904, -16.157537187333652, -75.00855792314705, -122.88666844901361,
  -64.85021904942025,
];
const arctangentDenominator = [
  1, 24.858464901423062, 165.02700983169885, 432.88106049129027, 485.3903996359137,
  194.5506571482614,
];
/** An eighth of a turn, in three parts whose small multiples are exact. */
const octantParts = [0.7853981256484985, 3.774894707930798e-8, 2.6951514290790595e-15];
/** What `Math.PI / 2` lacks. */
const halfPiRest = 6.123233995736766e-17;

/** An angle as a number of quarter turns, modulo 4, and a rest of at most an eighth of a turn. */
interface Reduced {
  readonly quarters: number;
  readonly rest: number;
}

function reduce(angle: number): Reduced {
  if (angle >= 2 ** 29) return reduceLarge(angle);
  const quarters = Math.ceil(Math.floor(angle * (4 / Math.PI)) / 2);
  const rest = octantParts.reduce((left, part) => left - 2 * quarters * part, angle);
  return { quarters: quarters % 4, rest };
}

/** Enough bits after the point to reduce the largest double. */
const precision = 1280;

/** atan(1 / n), in units of `2 ** -precision`. */
function arctangentOfInverse(n: bigint): bigint {
  let sum = 0n;
  for (let term = 2n ** BigInt(precision) / n, k = 1n; term !== 0n; term /= -n * n, k += 2n)
    sum += term / k;
  return sum;
}

/** 4 / pi, by Machin's formula. */
const octantsPerRadian =
  4n ** BigInt(precision) / (4n * arctangentOfInverse(5n) - arctangentOfInverse(239n));

function reduceLarge(angle: number): Reduced {
  if (!Number.isFinite(angle)) return { quarters: 0, rest: Number.NaN };
  const { fraction, exponent } = split(angle);
  const restBits = 125;
  const octants =
    (BigInt(fraction * 2 ** 53) * octantsPerRadian) >> BigInt(precision + 53 - exponent - restBits);
  const octant = Number((octants >> BigInt(restBits)) & 7n);
  const bits = BigInt.asUintN(restBits, octants);
  const cut = BigInt(Math.max(0, bits.toString(2).length - 53));
  const rest = Number((bits >> cut) << cut) / 2 ** restBits - (octant % 2);
  return { quarters: Math.ceil(octant / 2) % 4, rest: rest * (Math.PI / 4) };
}

function sineOf(quarters: number, rest: number): number {
  const square = rest * rest;
  const value =
    quarters % 2 === 0
      ? rest + rest * square * polynomial(sineTerms, square)
      : 1 - 0.5 * square + square * square * polynomial(cosineTerms, square);
  return quarters % 4 < 2 ? value : -value;
}

/** Extends a function of positive numbers by f(-x) = -f(x). */
function odd(apply: (value: number) => number): (value: number) => number {
  return (value) => (value === 0 ? value : Math.sign(value) * apply(Math.abs(value)));
}

export const sine = odd((angle) => {
  const { quarters, rest } = reduce(angle);
  return sineOf(quarters, rest);
});

export function cosine(angle: number): number {
  const { quarters, rest } = reduce(Math.abs(angle));
  return sineOf(quarters + 1, rest);
}

export const tangent = odd((angle) => {
  const { quarters, rest } = reduce(angle);
  const square = rest * rest;
  const ratio =
    (square * polynomial(tangentNumerator, square)) / polynomial(tangentDenominator, square);
  const value = square > 1e-14 ? rest + rest * ratio : rest;
  return quarters % 2 === 0 ? value : -1 / value;
});

function smallArctangent(value: number): number {
  const square = value * value;
  const ratio =
    (square * polynomial(arctangentNumerator, square)) / polynomial(arctangentDenominator, square);
  return value * ratio + value;
}

export const arctangent = odd((value) => {
  if (value <= 0.66) return smallArctangent(value);
  if (value > 1 + Math.SQRT2) return Math.PI / 2 - smallArctangent(1 / value) + halfPiRest;
  return Math.PI / 4 + smallArctangent((value - 1) / (value + 1)) + halfPiRest / 2;
});

export const arcsine = odd((value) => {
  const adjacent = Math.sqrt(1 - value * value);
  return value > 0.7 ? Math.PI / 2 - arctangent(adjacent / value) : arctangent(value / adjacent);
});

/** The angle of the point (x, y). */
export function angleOf(y: number, x: number): number {
  if (x === 0 || y === 0 || !Number.isFinite(x)) return Math.atan2(y, x);
  const angle = arctangent(y / x);
  if (x > 0) return angle;
  return angle <= 0 ? angle + Math.PI : angle - Math.PI;
}
