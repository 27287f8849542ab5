// Comparisons, IS NULL and IN, for every type.

import { collationOf } from "../types/collation.ts";
import { comparatorOf, valueComparator } from "../types/compare.ts";
import { decimalKey } from "../types/decimal.ts";
import type { EvalType } from "../types/field-type.ts";
import { packTime } from "../types/time.ts";
import type { Int, Values } from "../types/value.ts";
import { forEveryType } from "./build.ts";
import { type Call, type FunctionTable, returning, type SqlFunction } from "./call.ts";
import type { Evaluate } from "./expression.ts";

/** The results for an order that is less, equal and greater. */
function comparison(type: EvalType, less: number, equal: number, greater: number): SqlFunction {
  return returning("int", (call) => {
    const left = call.arg(0).as(type);
    const right = call.arg(1).as(type);
    const compare = valueComparator(type, call.type.collate);
    return (row) => {
      const a = left(row);
      const b = right(row);
      if (a === null || b === null) return null;
      const order = compare(a, b);
      if (order === 0) return equal;
      return order < 0 ? less : greater;
    };
  });
}

function nullSafeEqual(call: Call, type: EvalType): Evaluate<Int> {
  const left = call.arg(0).as(type);
  const right = call.arg(1).as(type);
  const compare = comparatorOf(call.type, type);
  return (row) => (compare(left(row), right(row)) === 0 ? 1 : 0);
}

function isNull(call: Call, type: EvalType): Evaluate<Int> {
  const operand = call.arg(0).as(type);
  return (row) => (operand(row) === null ? 1 : 0);
}

/** For the types that have them, keys that are identical exactly if the values are equal. */
const setKeys: {
  readonly [Type in EvalType]?: (collate: number) => (value: Values[Type]) => unknown;
} = {
  int: () => (value) => value,
  real: () => (value) => value,
  decimal: () => decimalKey,
  string(collate) {
    const collation = collationOf(collate);
    return (value) => collation.sortKey(value);
  },
  time: () => packTime,
  duration: () => (value) => value.microseconds,
};

function isIn<Type extends EvalType>(call: Call, type: Type): Evaluate<Int> {
  const operand = call.arg(0).as(type);
  const compare = valueComparator(type, call.type.collate);
  const keyOf = setKeys[type]?.(call.type.collate);
  const constants = new Set<unknown>();
  const others: Evaluate<Values[Type]>[] = [];
  for (const arg of call.args.slice(1)) {
    const evaluate = arg.as(type);
    const constant = arg.isConstant ? evaluate([]) : null;
    if (constant !== null && keyOf !== undefined) constants.add(keyOf(constant));
    else others.push(evaluate);
  }
  return (row) => {
    const value = operand(row);
    let isFound = value !== null && constants.size > 0 && constants.has(keyOf?.(value));
    let hasNull = value === null;
    for (const evaluate of others) {
      // Otherwise the remaining candidates are evaluated too, because they may fail.
      if (call.skipsArguments && (isFound || value === null)) break;
      const candidate = evaluate(row);
      if (value === null || candidate === null) hasNull = true;
      else isFound ||= compare(value, candidate) === 0;
    }
    if (isFound) return 1;
    return hasNull ? null : 0;
  };
}

export const comparisonFunctions: FunctionTable = forEveryType((type, name) => ({
  [`LT${name}`]: comparison(type, 1, 0, 0),
  [`LE${name}`]: comparison(type, 1, 1, 0),
  [`EQ${name}`]: comparison(type, 0, 1, 0),
  [`NE${name}`]: comparison(type, 1, 0, 1),
  [`GE${name}`]: comparison(type, 0, 1, 1),
  [`GT${name}`]: comparison(type, 0, 0, 1),
  [`NullEQ${name}`]: returning("int", (call) => nullSafeEqual(call, type)),
  [`${name}IsNull`]: returning("int", (call) => isNull(call, type)),
  // The protocol has no IN for vectors.
  ...(type === "vector" ? {} : { [`In${name}`]: returning("int", (call) => isIn(call, type)) }),
}));
