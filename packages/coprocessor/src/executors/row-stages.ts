// The executors that look at one row at a time: selection, projection and limit.

import { invalidRequest } from "../context.ts";
import type { Expr } from "../expressions/expr.ts";
import type { Evaluate, Expression } from "../expressions/expression.ts";
import { isHybrid, mapValue, storedTypeOf } from "../expressions/typed.ts";
import type { Limit } from "../request.ts";
import { comparatorOf } from "../types/compare.ts";
import { signOfDecimal } from "../types/decimal.ts";
import { evalTypeOf } from "../types/field-type.ts";
import { compareJson, jsonInt } from "../types/json.ts";
import { isZeroTime } from "../types/time.ts";
import type { Int, Row, Value } from "../types/value.ts";
import { Grouping, type GroupKey } from "./group-key.ts";
import { detached, type Input, type Sink, type Stage, storedValueOf } from "./stage.ts";

function holdsNothing(): void {}

/** Evaluates a condition to a number, which is zero if it is false. */
function truthOf(expr: Expr, condition: Expression, input: Input): Evaluate<Int> {
  const { type } = condition;
  if (isHybrid(type) && evalTypeOf(type) === "string" && type.elems.includes("")) {
    // TiDB tests an ENUM or SET by its name, and takes the empty name as true if a member has it.
    return mapValue(storedValueOf(condition), () => 1);
  }
  switch (storedTypeOf(type)) {
    case "int":
      return condition.as("int");
    case "real":
    case "string":
      // NaN is true.
      return mapValue(input.compileAsReal(expr), (value) => Number(value !== 0));
    case "decimal":
      return mapValue(condition.as("decimal"), signOfDecimal);
    case "time":
      return mapValue(condition.as("time"), (time) => Number(!isZeroTime(time)));
    case "duration":
      return mapValue(condition.as("duration"), ({ microseconds }) => microseconds);
    case "json": {
      const zero = jsonInt(0, false);
      return mapValue(condition.as("json"), (json) => compareJson(json, zero));
    }
    case "vector":
      return mapValue(condition.as("vector"), ({ length }) => length);
  }
}

export function selection(exprs: readonly Expr[], input: Input): Stage {
  const conditions: Expression[] = [];
  const tests = exprs.map((expr) => {
    const condition = input.compile(expr);
    conditions.push(condition);
    return truthOf(expr, condition, input);
  });
  return {
    types: null,
    conditions,
    open: (next) => ({
      push(row) {
        for (const test of tests) if (!test(row)) return true;
        return next.push(row);
      },
      finish: holdsNothing,
    }),
  };
}

export function projection(exprs: readonly Expr[], input: Input): Stage {
  const expressions = exprs.map((expr) => input.compile(expr));
  const evaluators = expressions.map(storedValueOf);
  const projected: Value[] = evaluators.map(() => null);
  return {
    types: expressions.map(({ type }) => type),
    open: (next) => ({
      push(row) {
        let index = 0;
        for (const evaluate of evaluators) projected[index++] = evaluate(row);
        return next.push(projected);
      },
      runs(batchInput) {
        const columns = batchInput.allEvaluated(expressions);
        if (columns === null) return null;
        batchInput.project(columns);
        return next.runs?.(batchInput) ?? null;
      },
      finish: holdsNothing,
    }),
  };
}

/** With `partitionBy`, the limit applies to each run of rows with the same key. */
export function limit(executor: Limit, input: Input): Stage {
  if (executor.truncateKeyExpr.length > 0) return limitWithTies(executor, input);
  const rowsMax = Number(executor.limit);
  const partitions = new Grouping(executor.partitionBy.map(({ expr }) => input.compile(expr)));
  const isPartitioned = executor.partitionBy.length > 0;

  function open(next: Sink): Sink {
    let partition: GroupKey | undefined;
    let rows = 0;
    return {
      push(row: Row) {
        const key = isPartitioned ? partitions.keyOf(row) : partition;
        rows = key === partition ? rows + 1 : 1;
        partition = key;
        if (rows <= rowsMax && !next.push(row)) return false;
        return isPartitioned || rows < rowsMax;
      },
      runs(batchInput) {
        const pushRun = isPartitioned ? null : next.runs?.(batchInput);
        if (!pushRun) return null;
        // The row that reaches the limit is left to `push`.
        return (from, to) => {
          const taken = pushRun(from, from + Math.max(0, Math.min(to - from, rowsMax - rows - 1)));
          rows += taken - from;
          return taken;
        };
      },
      finish: holdsNothing,
    };
  }

  return { types: null, open };
}

/**
 * An index on a prefix orders rows only by that prefix, and TiDB sorts them by their whole values. So any
 * row that ties with the last one within the limit may belong to the result.
 */
function limitWithTies(executor: Limit, input: Input): Stage {
  if (executor.partitionBy.length > 0)
    throw invalidRequest("its limit has both partition_by and truncate_key_expr");
  const rowsMax = Number(executor.limit);
  // A group key would not do, because it may keep equal values apart.
  const keys = executor.truncateKeyExpr.map((expr) => {
    const key = input.compile(expr);
    return {
      evaluate: storedValueOf(key),
      compare: comparatorOf(key.type, storedTypeOf(key.type)),
    };
  });

  function open(next: Sink): Sink {
    let rows = 0;
    let last: Row = [];
    const ties = (row: Row): boolean =>
      keys.every(({ evaluate, compare }, at) => compare(evaluate(row), last[at] ?? null) === 0);
    return {
      push(row) {
        rows += 1;
        if (rows > rowsMax) return rowsMax > 0 && ties(row) && next.push(row);
        if (rows === rowsMax) last = keys.map(({ evaluate }) => detached(evaluate(row)));
        return next.push(row);
      },
      finish: holdsNothing,
    };
  }

  return { types: null, open };
}
