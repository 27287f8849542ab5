// FLOAT and DOUBLE values: conversion from and to text, and rounding.

import type { EvalContext } from "../context.ts";
import { truncatedValue } from "./int.ts";
import { trimSpace } from "./number-text.ts";
import type { Bytes } from "./value.ts";

export const realPrefix = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?/;
/** What may stand between a number and a NUL byte, which ends the text without a warning. */
const unfinishedNumber = /^(?:[eE][+-]?)?\0/;

/** Parses the number that a text starts with, as CAST does, and reports the rest as truncated. */
export function parseReal(text: Bytes, context: EvalContext): number {
  const trimmed = trimSpace(text);
  if (trimmed === "") return 0;
  const prefix = realPrefix.exec(trimmed)?.[0];
  if (prefix === undefined) {
    truncatedValue(context, "DOUBLE", /^[+-]?\.?\0/.test(trimmed) ? "" : trimmed);
    return 0;
  }
  if (prefix.length < trimmed.length && !unfinishedNumber.test(trimmed.slice(prefix.length))) {
    truncatedValue(context, "DOUBLE", trimmed);
  }
  const value = Number(prefix);
  if (Number.isFinite(value)) return value;
  truncatedValue(context, "DOUBLE", trimmed);
  return Math.sign(value) * Number.MAX_VALUE;
}

/** The shortest digits that identify a finite number, and the power of ten of the first one. */
function shortestDigits(value: number, isFloat32 = false): { digits: string; exponent: number } {
  const size = Math.abs(isFloat32 ? Math.fround(value) : value);
  let text = size.toExponential();
  for (let fraction = 0; isFloat32 && fraction < 9; fraction += 1) {
    text = size.toExponential(fraction);
    if (Math.fround(Number(text)) === size) break;
  }
  const mark = text.indexOf("e");
  return { digits: text.slice(0, mark).replace(".", ""), exponent: Number(text.slice(mark + 1)) };
}

/** Formats a number without an exponent, as TiDB's CAST does. */
export function formatReal(value: number, isFloat32 = false): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(isFloat32 ? Math.fround(value) : value)) return value < 0 ? "-Inf" : "+Inf";
  const { digits, exponent } = shortestDigits(value, isFloat32);
  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  if (exponent < 0) return `${sign}0.${"0".repeat(-exponent - 1)}${digits}`;
  if (digits.length <= exponent + 1) return sign + digits.padEnd(exponent + 1, "0");
  return `${sign}${digits.slice(0, exponent + 1)}.${digits.slice(exponent + 1)}`;
}

/** Formats a number as TiDB's messages do: with an exponent if it is very large or small. */
export function describeReal(value: number): string {
  if (!Number.isFinite(value)) return formatReal(value);
  const { exponent } = shortestDigits(value);
  if (exponent >= -4 && exponent < 6) return formatReal(value);
  return value.toExponential().replace(/(?<=e[+-])\d$/, "0$&");
}

export function roundToEven(value: number): number {
  const rounded = Math.round(value);
  return rounded - value === 0.5 && rounded % 2 !== 0 ? rounded - 1 : rounded;
}
