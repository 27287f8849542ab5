// Compiles an expression of a request to a closure, and checks its shape and types on the way.

import { type EvalContext, SqlError, unknownErrorCode } from "../context.ts";
import { checkType } from "../types/check-type.ts";
import { type FieldType, mysqlTypes } from "../types/field-type.ts";
import type { Call } from "./call.ts";
import { buildInOrder, isEvaluatedRowByRow, isRetriedRowByRow } from "./evaluation-order.ts";
import { type Expr, exprTypes } from "./expr.ts";
import type { Expression } from "./expression.ts";
import { sqlFunctions } from "./functions.ts";
import { compileLiteral, signedOf } from "./literal.ts";
import { signatureNames } from "./signatures.ts";
import { malformed, storedTypeOf, typedExpression } from "./typed.ts";

export { type Expr, exprTypes } from "./expr.ts";

/** Compilation and evaluation recurse, so a deeper expression is refused. */
export const expressionDepthMax = 1000;
const regexpWork = 1024 * 1024;

/** What a call knows of the expression around it. */
type Place = Pick<Call, "caller" | "isRowByRow" | "skipsArguments">;

/** `columns` are the types of the rows that the expression will be given. Throws `SqlError`. */
export function compileExpression(
  expr: Expr,
  columns: readonly FieldType[],
  context: EvalContext,
): Expression {
  function compile(node: Expr, depth: number, place: Place): Expression {
    if (depth > expressionDepthMax)
      throw malformed(`it is nested more than ${expressionDepthMax} levels deep`);
    if (node.fieldType) checkType(node.fieldType);
    if (node.tp === exprTypes.columnRef) return compileColumn(node, columns);
    if (node.tp !== exprTypes.scalarFunction) return compileLiteral(node, context);
    const caller = signatureNames.get(node.sig);
    const skipsArguments = place.skipsArguments || isRetriedRowByRow(caller ?? "");
    const inside = { ...place, caller, skipsArguments };
    const args = node.children.map((child) =>
      context.budget.meter(compile(child, depth + 1, inside)),
    );
    return compileCall(node, args, context, place);
  }
  const isRowByRow = isEvaluatedRowByRow(expr);
  return context.budget.meter(
    compile(expr, 1, { caller: undefined, isRowByRow, skipsArguments: isRowByRow }),
  );
}

/** The offset in the row that a column reference names. */
export function columnOffsetOf(expr: Expr): number {
  return Number(signedOf(expr.val));
}

function compileColumn(expr: Expr, columns: readonly FieldType[]): Expression {
  const offset = columnOffsetOf(expr);
  const column = columns[offset];
  if (column === undefined)
    throw malformed(`it refers to column ${offset} of a row of ${columns.length}`);
  // The reference says more than the column does, such as whether an ENUM counts as its number.
  const declared = expr.fieldType?.tp === column.tp ? expr.fieldType : column;
  const type =
    declared.elems.length < column.elems.length ? { ...declared, elems: column.elems } : declared;
  const produces = column.tp === mysqlTypes.null ? "null" : storedTypeOf(column);
  return {
    ...typedExpression(type, produces, (row) => row[offset] ?? null, false),
    column: offset,
  };
}

/** TiDB sends a cast to BINARY with the connection's collation, although it compares the result as bytes. */
function castTypeOf(type: FieldType): FieldType {
  return type.charset === "binary" ? { ...type, collate: type.collate < 0 ? -63 : 63 } : type;
}

function compileCall(
  expr: Expr,
  args: readonly Expression[],
  context: EvalContext,
  place: Place,
): Expression {
  const name = signatureNames.get(expr.sig) ?? `number ${expr.sig}`;
  const implementation = sqlFunctions.get(name);
  if (implementation === undefined) {
    throw new SqlError(
      unknownErrorCode,
      `the store does not implement the function signature ${name}; run the SQL that ` +
        "`sampan kv tidb-blacklist` prints, so that TiDB evaluates such functions itself",
    );
  }
  if (!expr.fieldType) throw malformed(`${name} has no result type`);
  const type = name.startsWith("Cast") ? castTypeOf(expr.fieldType) : expr.fieldType;
  const call: Call = {
    context,
    type,
    args,
    ...place,
    arg(index: number): Expression {
      const arg = args[index];
      if (arg === undefined) throw malformed(`${name} needs more than ${args.length} arguments`);
      return arg;
    },
    // The metadata of a cast is a protobuf message whose only field, number 1, is this flag.
    isInUnion: expr.val[0] === 0x08 && expr.val[1] === 1,
  };
  // A short pattern can compile to a long program.
  if (name.startsWith("Regexp")) context.budget.spend(regexpWork);
  const evaluate = context.budget.call(() => buildInOrder(name, implementation, call));
  const origin = { signature: name, args };
  return { ...typedExpression(type, implementation.returns, evaluate, false), origin };
}
