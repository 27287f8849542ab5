// What the executors after a scan have in common. Each is a stage that rows are pushed through.

import type { BatchInput, PushRun } from "../batch/batch.ts";
import { type EvalContext, invalidRequest } from "../context.ts";
import { columnOffsetOf, compileExpression, type Expr, exprTypes } from "../expressions/compile.ts";
import type { Evaluate, Expression } from "../expressions/expression.ts";
import { isHybrid, storedTypeOf } from "../expressions/typed.ts";
import { type EvalType, type FieldType, mysqlTypes } from "../types/field-type.ts";
import type { Row, Value } from "../types/value.ts";

export interface Sink {
  /** The caller may reuse the row afterwards. Returns false if no more rows are wanted. */
  push(row: Row): boolean;
  /** Passes on the rows that were held back. It does not finish the next sink. */
  finish(): void;
  /** Returns its way of taking rows from a batch, or null if it has none for these columns. */
  runs?(input: BatchInput): PushRun | null;
}

export interface Stage {
  /** The types of the rows that it produces, or null if it passes on some of the rows that it is given. */
  readonly types: readonly FieldType[] | null;
  /** True if it passes on rows later. It must then call `decodeRest` before it copies the current one. */
  readonly keepsRows?: true;
  /** Present for a selection. */
  readonly conditions?: readonly Expression[];
  /** Each execution opens the stage again, so all that it remembers of rows belongs in the sink. */
  open(next: Sink, decodeRest: () => void): Sink;
}

export function numberType(tp: number, flag = 0): FieldType {
  return {
    tp,
    flag,
    flen: -1,
    decimal: -1,
    collate: -63,
    charset: "binary",
    elems: [],
  };
}

/** The values of `ScalarFuncSig` for the casts to a real. */
const castsToReal: Partial<Record<EvalType, number>> = {
  int: 2,
  decimal: 21,
  string: 31,
  time: 41,
  duration: 51,
  json: 61,
};

/** The rows that a stage is given. It notes which of their columns the stage's expressions use. */
export class Input {
  readonly types: readonly FieldType[];
  readonly context: EvalContext;
  readonly used = new Set<number>();

  constructor(types: readonly FieldType[], context: EvalContext) {
    this.types = types;
    this.context = context;
  }

  compile(expr: Expr | null | undefined): Expression {
    if (!expr) throw invalidRequest("an expression is missing");
    const pending = [expr];
    for (const node of pending) {
      if (node.tp === exprTypes.columnRef) this.#use(columnOffsetOf(node));
      if (node.tp === exprTypes.scalarFunction)
        for (const child of node.children) pending.push(child);
    }
    return compileExpression(expr, this.types, this.context);
  }

  /** Each use of an ENUM or SET prepares the names of all its members. */
  #use(offset: number): void {
    this.used.add(offset);
    this.context.budget.spend(this.types[offset]?.elems.length ?? 0);
  }

  /** TiDB sends no cast around a condition or the argument of a sum, so this adds one. */
  compileAsReal(expr: Expr): Evaluate<number> {
    const plain = this.compile(expr);
    const sig = castsToReal[storedTypeOf(plain.type)];
    if (sig === undefined || isHybrid(plain.type)) return plain.as("real");
    const fieldType = numberType(mysqlTypes.double);
    const cast = {
      tp: exprTypes.scalarFunction,
      val: new Uint8Array(),
      children: [expr],
      sig,
      fieldType,
    };
    return this.compile(cast).as("real");
  }
}

/** Evaluates an expression to the form in which a row holds its type. */
export function storedValueOf(expression: Expression): Evaluate<Value> {
  return expression.as(storedTypeOf(expression.type));
}

/**
 * A stage that holds more than this passes on what it has and starts again. That is correct because TiDB
 * merges partial results anyway, as it must for those of different regions.
 */
export const heldBytesMax = 32 * 1024 * 1024;

export function heldBytesMaxOf({ context }: Input): number {
  return context.budget.limits.stageBytesMax ?? heldBytesMax;
}

/** Estimates the memory that a value takes. */
export function sizeOf(value: Value): number {
  if (value === null || typeof value === "number") return 16;
  if (typeof value === "string") return 32 + value.length;
  if (typeof value === "bigint") return 32;
  if (value instanceof Float32Array) return 200 + value.byteLength;
  return "bytes" in value ? 200 + value.bytes.length : 100;
}

/** V8 copies a shorter substring. A longer one points into its source. */
const slicedLengthMin = 13;

/**
 * Returns a value that keeps no more memory alive than `sizeOf` says. A substring, or a part of a JSON
 * document, otherwise keeps its whole source.
 */
export function detached<Type extends Value>(value: Type): Type;
export function detached(value: Value): Value {
  // To slice a concatenation, V8 first copies its parts into one new string.
  if (typeof value === "string")
    return value.length < slicedLengthMin ? value : ` ${value}`.slice(1);
  if (value === null || typeof value !== "object" || !("bytes" in value)) return value;
  // A buffer from Node's pool would keep the rest of its slab.
  const bytes = Buffer.allocUnsafeSlow(value.bytes.length);
  bytes.set(value.bytes);
  return { typeCode: value.typeCode, bytes };
}
