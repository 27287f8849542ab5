// The interface between the expression compiler and the implementations of SQL functions.

import type { EvalContext } from "../context.ts";
import type { EvalType, FieldType } from "../types/field-type.ts";
import type { Value, Values } from "../types/value.ts";
import type { Evaluate, Expression } from "./expression.ts";

export interface Call {
  readonly context: EvalContext;
  /** The type of the result. Its collation is the one that the function compares with. */
  readonly type: FieldType;
  readonly args: readonly Expression[];
  /** Returns an argument. Throws `SqlError` if the call has too few. */
  arg(index: number): Expression;
  /** True for a cast in a UNION, which turns a negative number into an unsigned 0. */
  readonly isInUnion: boolean;
  /** The signature of the call that this one is an argument of. */
  readonly caller: string | undefined;
  /** True if TiDB would evaluate the expression row by row, and not by chunks. */
  readonly isRowByRow: boolean;
  /** True if TiDB would not report the error of an argument that the result does not need. */
  readonly skipsArguments: boolean;
}

export interface SqlFunction {
  readonly returns: EvalType;
  build(call: Call): Evaluate<Value>;
}

/** Implementations by the name of their signature in TiDB's `ScalarFuncSig`, such as `PlusInt`. */
export type FunctionTable = Readonly<Record<string, SqlFunction>>;

export function returning<Type extends EvalType>(
  returns: Type,
  build: (call: Call) => Evaluate<Values[Type]>,
): SqlFunction {
  return { returns, build };
}
