// A compiled expression. It is a closure, so no text of a request becomes code.

import type { EvalType, FieldType } from "../types/field-type.ts";
import type { Row, Value, Values } from "../types/value.ts";

/** Throws `SqlError`, and adds warnings to the context that it was compiled with. */
export type Evaluate<Result> = (row: Row) => Result | null;

export interface Expression {
  readonly type: FieldType;
  /** True for a literal, which can be evaluated once, with an empty row. */
  readonly isConstant: boolean;
  /** Present for a literal. Unlike `as`, reading it costs no budget and never converts. */
  readonly literal?: { readonly type: EvalType | "null"; readonly value: Value };
  /** Present for a column: its offset in the row. */
  readonly column?: number;
  /** Present for a call. */
  readonly origin?: { readonly signature: string; readonly args: readonly Expression[] };
  /**
   * Returns the evaluator. A BIT, ENUM or SET can be read as an integer, a real or a string. Any other
   * mismatch throws `SqlError`, because TiDB sends its casts explicitly.
   */
  as<Type extends EvalType>(type: Type): Evaluate<Values[Type]>;
}
