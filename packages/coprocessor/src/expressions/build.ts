// Helpers that build the implementations of functions.

import { type EvalType, hasFlag } from "../types/field-type.ts";
import { wrapInt } from "../types/int.ts";
import type { Int, Values } from "../types/value.ts";
import { type Call, type FunctionTable, returning, type SqlFunction } from "./call.ts";
import type { Evaluate, Expression } from "./expression.ts";
import { mapValue } from "./typed.ts";

/** How the names of signatures spell the types. */
const typeNames: Readonly<Record<EvalType, string>> = {
  int: "Int",
  real: "Real",
  decimal: "Decimal",
  string: "String",
  time: "Time",
  duration: "Duration",
  json: "Json",
  vector: "VectorFloat32",
};

export function forEveryType(
  table: (type: EvalType, name: string) => FunctionTable,
): FunctionTable {
  const types = Object.keys(typeNames) as EvalType[];
  return Object.fromEntries(types.flatMap((type) => Object.entries(table(type, typeNames[type]))));
}

export function isUnsigned({ type }: Call | Expression): boolean {
  return hasFlag(type, "unsigned");
}

/** TiDB passes integers on as 64 bits, which the type of the call's result makes signed or unsigned. */
export function asResultOf(call: Call, evaluate: Evaluate<Int>): Evaluate<Int> {
  const unsigned = isUnsigned(call);
  return mapValue(evaluate, (value) => wrapInt(value, unsigned));
}

/** A function of one argument that is NULL if the argument is. */
export function unary<From extends EvalType, To extends EvalType>(
  from: From,
  to: To,
  build: (call: Call) => (value: Values[From]) => Values[To] | null,
): SqlFunction {
  return returning(to, (call) => mapValue(call.arg(0).as(from), build(call)));
}

/** A function of two arguments that is NULL if either is. */
export function binary<From extends EvalType, To extends EvalType>(
  from: From,
  to: To,
  build: (call: Call) => (a: Values[From], b: Values[From]) => Values[To] | null,
): SqlFunction {
  return returning(to, (call) => {
    const left = call.arg(0).as(from);
    const right = call.arg(1).as(from);
    const apply = build(call);
    return (row) => {
      const a = left(row);
      const b = right(row);
      return a === null || b === null ? null : apply(a, b);
    };
  });
}
