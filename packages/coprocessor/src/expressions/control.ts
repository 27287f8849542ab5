// IF, IFNULL, CASE and COALESCE, for every type. A branch that is not taken is not evaluated.

import { countedDigitsOf } from "../types/decimal.ts";
import type { EvalType } from "../types/field-type.ts";
import { fspOf, withType } from "../types/time.ts";
import type { Duration, Int, Time, Value } from "../types/value.ts";
import { asResultOf, forEveryType } from "./build.ts";
import type { Call, FunctionTable, SqlFunction } from "./call.ts";
import type { Evaluate, Expression } from "./expression.ts";
import { isPadded } from "./padding.ts";
import { mapValue } from "./typed.ts";

/** A decimal may become a factor, and then it matters which branch it came from. */
function branchOf(call: Call, branch: Expression, type: EvalType): Evaluate<Value> {
  if (type !== "decimal" || call.caller === undefined || !isPadded(branch)) return branch.as(type);
  return mapValue(branch.as(type), (value) => ({
    ...value,
    countedDigits: countedDigitsOf(value, true),
  }));
}

/** The arguments are pairs of a condition and a result, and optionally the result for ELSE. */
function firstMatch(call: Call, type: EvalType): Evaluate<Value> {
  const branches = Array.from({ length: Math.max(1, call.args.length >> 1) }, (_, index) => ({
    condition: call.arg(2 * index).as("int"),
    result: branchOf(call, call.arg(2 * index + 1), type),
  }));
  const last = call.args[2 * branches.length];
  const otherwise = last && branchOf(call, last, type);
  return (row) => {
    for (const { condition, result } of branches) if (condition(row)) return result(row);
    return otherwise === undefined ? null : otherwise(row);
  };
}

function firstNotNull(call: Call, type: EvalType): Evaluate<Value> {
  const candidates = call.args.map((arg) => branchOf(call, arg, type));
  return (row) => {
    for (const candidate of candidates) {
      const value = candidate(row);
      if (value !== null) return value;
    }
    return null;
  };
}

/** Unlike the others, COALESCE gives a time the fractional digits of the result's type. */
function coalesce(call: Call, type: EvalType): Evaluate<Value> {
  const evaluate = firstNotNull(call, type);
  const fsp = fspOf(call.type.decimal);
  if (type === "time")
    return mapValue(evaluate as Evaluate<Time>, (time) => withType(time, time.tp, fsp));
  return type === "duration" ? withDigitsOfType(call, evaluate) : evaluate;
}

function withDigitsOfType(call: Call, evaluate: Evaluate<Value>): Evaluate<Duration> {
  const fsp = fspOf(call.type.decimal);
  return mapValue(evaluate as Evaluate<Duration>, (value) =>
    value.fsp === fsp ? value : { ...value, fsp },
  );
}

function choice(
  type: EvalType,
  choose: (call: Call, type: EvalType) => Evaluate<Value>,
): SqlFunction {
  return {
    returns: type,
    build(call) {
      const evaluate = choose(call, type);
      // A chunk does not hold the number of a duration's fractional digits.
      if (type === "duration" && !call.skipsArguments) return withDigitsOfType(call, evaluate);
      return type === "int" ? asResultOf(call, evaluate as Evaluate<Int>) : evaluate;
    },
  };
}

export const controlFunctions: FunctionTable = forEveryType((type, name) => ({
  [`If${name}`]: choice(type, firstMatch),
  [`CaseWhen${name}`]: choice(type, firstMatch),
  [`IfNull${name}`]: choice(type, firstNotNull),
  [`Coalesce${name}`]: choice(type, coalesce),
}));
