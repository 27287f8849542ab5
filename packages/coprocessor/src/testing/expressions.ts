// Evaluates one function through the compiler, for table tests.

import { EvalContext, SqlError, type Statement, statementFlags } from "../context.ts";
import { compileExpression, type Expr, exprTypes } from "../expressions/compile.ts";
import { signatureNames } from "../expressions/signatures.ts";
import {
  type EvalType,
  evalTypeOf,
  type FieldType,
  fieldFlags,
  mysqlTypes,
} from "../types/field-type.ts";
import type { Value } from "../types/value.ts";

/** Strings are utf8mb4_bin unless `fields` says otherwise. */
export function fieldType(
  name: keyof typeof mysqlTypes,
  fields: Partial<FieldType> = {},
): FieldType {
  const tp = mysqlTypes[name];
  const isText = evalTypeOf({ tp, flag: 0 }) === "string";
  const collation = isText
    ? { collate: -46, charset: "utf8mb4" }
    : { collate: -63, charset: "binary" };
  return { tp, flag: 0, flen: -1, decimal: -1, ...collation, elems: [], ...fields };
}

export const types = {
  int: fieldType("longLong"),
  unsigned: fieldType("longLong", { flag: fieldFlags.unsigned }),
  real: fieldType("double"),
  decimal: fieldType("decimal"),
  string: fieldType("varString"),
  binary: fieldType("varString", { flag: fieldFlags.binary, collate: -63, charset: "binary" }),
  time: fieldType("datetime"),
  duration: fieldType("duration"),
  json: fieldType("json"),
  vector: fieldType("vector"),
} as const satisfies Record<EvalType | "unsigned" | "binary", FieldType>;

/** The context of a SELECT in UTC, at noon on 2024-06-15. */
export function testContext(statement: Partial<Statement> = {}): EvalContext {
  const { truncateAsWarning, ignoreZeroInDate, dividedByZeroAsWarning } = statementFlags;
  return new EvalContext(
    {
      flags: truncateAsWarning | ignoreZeroInDate | dividedByZeroAsWarning,
      sqlMode: 0n,
      timeZoneName: "",
      timeZoneOffsetSeconds: 0,
      divPrecisionIncrement: 4,
      ...statement,
    },
    { nowMs: () => Date.UTC(2024, 5, 15, 12), uuid: () => "6ccd780c-baba-1026-9564-5b8c656024db" },
  );
}

export function intExpr(value: number | bigint, type: FieldType = types.int): Expr {
  const val = Buffer.alloc(8);
  val.writeBigUInt64BE(BigInt(value) + 2n ** 63n);
  return { tp: exprTypes.int64, val, children: [], sig: 0, fieldType: type };
}

export function stringExpr(value: string, type: FieldType = types.string): Expr {
  return { tp: exprTypes.string, val: Buffer.from(value), children: [], sig: 0, fieldType: type };
}

export function columnExpr(offset: number, type: FieldType): Expr {
  return { ...intExpr(offset, type), tp: exprTypes.columnRef };
}

const signatureNumbers = new Map([...signatureNames].map(([sig, name]) => [name, sig]));

export function callExpr(signature: string, type: FieldType, ...children: readonly Expr[]): Expr {
  const sig = signatureNumbers.get(signature);
  if (sig === undefined) throw new Error(`no signature is named ${signature}`);
  return { tp: exprTypes.scalarFunction, val: Buffer.alloc(0), children, sig, fieldType: type };
}

export type Argument = readonly [type: FieldType, value: Value];

export interface Outcome {
  /** NULL after an error. */
  readonly value: Value;
  /** Each is the code and the message, as in "1365 Division by 0". */
  readonly warnings: readonly string[];
  readonly error?: string;
}

/** Calls a signature with its arguments in columns. */
export function evaluateCall(
  signature: string,
  type: FieldType,
  args: readonly Argument[],
  statement: Partial<Statement> = {},
): Outcome {
  const context = testContext(statement);
  const columns = args.map(([column]) => column);
  const expr = callExpr(
    signature,
    type,
    ...columns.map((column, offset) => columnExpr(offset, column)),
  );
  const warnings = (): string[] =>
    context.warnings.map(({ code, message }) => `${code} ${message}`);
  try {
    const value = compileExpression(expr, columns, context).as(evalTypeOf(type))(
      args.map(([, arg]) => arg),
    );
    return { value, warnings: warnings() };
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    return { value: null, warnings: warnings(), error: `${error.code} ${error.message}` };
  }
}
