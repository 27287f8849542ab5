// TiDB has two evaluators. The usual one computes each argument for a whole chunk of rows. The other goes
// row by row and skips the arguments that it does not need, so it does not meet their errors.
//
// A request does not name the evaluator, so these results can differ from TiDB's:
// - TiDB also skips a failing argument if another condition of the WHERE goes row by row.
// - TiDB can evaluate an argument of ELT that a row does not select, and fail. The store skips it.
// - WEEK of a date such as 2020-00-00 is 0 here. Row by row, TiDB returns NULL.
// - A cast of "95:95:838-" to a date is NULL here. Row by row, TiDB fails with error 1105.
// - A cast from TIME to DATETIME inside IF hides the fraction here. TiDB rounds it after a warning in
//   the same chunk.

import type { EvalType } from "../types/field-type.ts";
import type { Value, Values } from "../types/value.ts";
import type { Call, SqlFunction } from "./call.ts";
import { type Expr, exprTypes } from "./expr.ts";
import type { Evaluate, Expression } from "./expression.ts";
import { signatureNames } from "./signatures.ts";

const anyOf = (...patterns: string[]): RegExp => new RegExp(`^(?:${patterns.join("|")})$`);

const onlyRowByRow = anyOf("Conv|JsonValid.*|UnaryNotJSON|.*VectorFloat32.*");
const retriedRowByRow = anyOf("(?:If|CaseWhen|Coalesce).*|LogicalAnd|LogicalOr");

/** These are NULL at their first NULL argument. Comparisons, PlusReal, ModReal and ModInt read both. */
const endedByNull = anyOf(
  "Plus(?:Int|Decimal)|(?:Minus|Multiply|Divide|IntDivide).*|ModDecimal|Pow|Atan2Args|Log2Args|Conv",
  "LogicalXor|Bit(?:And|Or|Xor)Sig|(?:Left|Right)Shift|Vec.*(?:Distance|Product)Sig",
  "Concat|Replace|Right|RightUTF8|Strcmp|Substring[23]Args.*|LikeSig|Regexp(?:Like|InStr|Substr)Sig",
  "Json(?:Contains|Extract|Length|MemberOf|Merge|Remove)Sig",
  "(?:Add|Sub)Date.*|DateDiff|DateFormatSig|MakeDate|MakeTime|Period(?:Add|Diff)",
);

/** One function that TiDB cannot compute by chunks decides for the whole expression. */
export function isEvaluatedRowByRow(expr: Expr): boolean {
  const pending = [expr];
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    if (node.tp !== exprTypes.scalarFunction) continue;
    if (onlyRowByRow.test(signatureNames.get(node.sig) ?? "")) return true;
    for (const child of node.children) pending.push(child);
  }
  return false;
}

/** True if TiDB starts the call again row by row when an argument fails or warns. */
export function isRetriedRowByRow(signature: string): boolean {
  return retriedRowByRow.test(signature);
}

/** Builds the evaluator of a call. Where TiDB would skip them, the arguments after a NULL read as NULL. */
export function buildInOrder(
  signature: string,
  { build }: SqlFunction,
  call: Call,
): Evaluate<Value> {
  if (!call.skipsArguments || !endedByNull.test(signature)) return build(call);
  let hasEnded = false;
  const skippable = (arg: Expression): Expression => ({
    ...arg,
    as<Type extends EvalType>(type: Type): Evaluate<Values[Type]> {
      const read = arg.as(type);
      return (row) => {
        const value = hasEnded ? null : read(row);
        hasEnded = value === null;
        return value;
      };
    },
  });
  const args = call.args.map((arg) => (arg.isConstant ? arg : skippable(arg)));
  const evaluate = build({ ...call, args, arg: (index) => args[index] ?? call.arg(index) });
  return (row) => {
    hasEnded = false;
    return evaluate(row);
  };
}
