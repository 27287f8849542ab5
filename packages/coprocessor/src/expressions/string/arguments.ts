// Helpers for the arguments of string and JSON functions.

import { wrapInt } from "../../types/int.ts";
import type { Int } from "../../types/value.ts";
import type { Call } from "../call.ts";
import type { Evaluate } from "../expression.ts";
import { mapValue } from "../typed.ts";

/** TiDB reads the 64 bits of a position or a length as signed, even if its type is unsigned. */
export function toSigned(value: Int): Int {
  return wrapInt(value, false);
}

/** Reads a position or a count, which is `fallback` if the call leaves it out. */
export function countArgument(call: Call, index: number, fallback?: number): Evaluate<number> {
  if (fallback !== undefined && index >= call.args.length) return () => fallback;
  return mapValue(call.arg(index).as("int"), (value) => Number(toSigned(value)));
}

/** Remembers the last result, so that a pattern that is the same in every row is compiled once. */
export function rememberLast<Result, Option = void>(
  compile: (text: string, option: Option) => Result,
): (text: string, option: Option) => Result {
  let last: { text: string; option: Option; result: Result } | undefined;
  return (text, option) => {
    if (last?.text !== text || last.option !== option) {
      last = { text, option, result: compile(text, option) };
    }
    return last.result;
  };
}
