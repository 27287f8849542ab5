// Gives an evaluator its type, and the other readings that BIT, ENUM and SET values have.

import { SqlError, unknownErrorCode } from "../context.ts";
import { type EvalType, evalTypeOf, type FieldType, mysqlTypes } from "../types/field-type.ts";
import type { Bytes, Int, Value, Values } from "../types/value.ts";
import type { Evaluate, Expression } from "./expression.ts";

export function malformed(problem: string): SqlError {
  return new SqlError(unknownErrorCode, `malformed expression: ${problem}`);
}

export function isHybrid({ tp }: FieldType): boolean {
  return tp === mysqlTypes.bit || tp === mysqlTypes.enum || tp === mysqlTypes.set;
}

/** How a row holds a column of the type. */
export function storedTypeOf(type: FieldType): EvalType {
  return isHybrid(type) ? "int" : evalTypeOf(type);
}

/** Applies a function to the values that are not NULL. */
export function mapValue<From, To>(
  evaluate: Evaluate<From>,
  map: (value: From) => To | null,
): Evaluate<To> {
  return (row) => {
    const value = evaluate(row);
    return value === null ? null : map(value);
  };
}

/** `produces` is the type of the evaluator's values, or "null" if it has no others. */
export function typedExpression(
  type: FieldType,
  produces: EvalType | "null",
  evaluate: Evaluate<Value>,
  isConstant: boolean,
): Expression {
  function read(wanted: EvalType): Evaluate<Value> {
    if (wanted === produces || produces === "null") return evaluate;
    if (produces === "int" && isHybrid(type)) {
      if (wanted === "real") return mapValue(evaluate as Evaluate<Int>, Number);
      if (wanted === "string") return mapValue(evaluate as Evaluate<Int>, hybridFormatter(type));
    }
    throw malformed(`expected a value of type ${wanted}, but found one of type ${produces}`);
  }
  return {
    type,
    isConstant,
    ...(isConstant && { literal: { type: produces, value: evaluate([]) } }),
    as: <Type extends EvalType>(wanted: Type) => read(wanted) as Evaluate<Values[Type]>,
  };
}

/** Returns the function that gives the string of a BIT, ENUM or SET from its number. */
export function hybridFormatter(type: FieldType): (value: Int) => Bytes {
  if (type.tp === mysqlTypes.bit) {
    const digits = 2 * Math.ceil(Math.min(Math.max(type.flen, 1), 64) / 8);
    return (value) => {
      const hex = BigInt.asUintN(64, BigInt(value)).toString(16);
      return Buffer.from(
        hex.padStart(Math.max(digits, hex.length + (hex.length % 2)), "0"),
        "hex",
      ).toString("latin1");
    };
  }
  const members = type.elems.map((member) => Buffer.from(member).toString("latin1"));
  if (type.tp === mysqlTypes.set) {
    return (value) =>
      members.filter((_, bit) => ((BigInt(value) >> BigInt(bit)) & 1n) === 1n).join(",");
  }
  return (value) => {
    const member = value === 0 ? "" : members[Number(value) - 1];
    if (member === undefined) throw malformed(`the ENUM has no member ${value}`);
    return member;
  };
}
