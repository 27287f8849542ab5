import assert from "node:assert/strict";
import { test } from "node:test";
import {
  callExpr,
  columnExpr,
  intExpr,
  stringExpr,
  testContext,
  types,
} from "../testing/expressions.ts";
import { evalTypeOf } from "../types/field-type.ts";
import { jsonString } from "../types/json.ts";
import { jsonDuration } from "../types/json-time.ts";
import type { Json, Value } from "../types/value.ts";
import { compileExpression, type Expr } from "./compile.ts";

const { int, real, duration, json, string } = types;
const column = columnExpr(0, int);
const failing = callExpr("PlusInt", int, intExpr(2n ** 63n - 1n), intExpr(1));
const overflow = { code: 1690 };
/** It is 1, and TiDB can compute it only row by row. */
const rowByRow = callExpr("JsonValidStringSig", int, stringExpr("1"));

function run(expr: Expr, ...values: Value[]): Value[] {
  const expression = compileExpression(expr, [int], testContext());
  const evaluate = expression.as(evalTypeOf(expression.type));
  return values.map((value) => evaluate([value]));
}

test("an argument after a NULL fails the call only if TiDB evaluates it by chunks", () => {
  const sum = callExpr("PlusInt", int, column, failing);
  assert.throws(() => run(sum, null), overflow);
  assert.deepEqual(run(callExpr("EQInt", int, sum, rowByRow), null), [null]);
  assert.deepEqual(run(callExpr("IfNullInt", int, sum, intExpr(7)), null), [7]);
  assert.throws(() => run(callExpr("IfNullInt", int, sum, intExpr(7)), 1), overflow);
});

test("a NULL in one row does not affect the next", () => {
  assert.deepEqual(run(callExpr("PlusInt", int, column, rowByRow), 1, null, 2), [2, null, 3]);
});

test("a comparison evaluates both arguments even row by row", () => {
  const equal = callExpr("EQInt", int, column, failing);
  assert.throws(() => run(callExpr("IfNullInt", int, equal, rowByRow), null), overflow);
});

test("row by row, IN ends at a match or a NULL operand", () => {
  assert.throws(() => run(callExpr("InInt", int, column, column, failing), 1), overflow);
  const isIn = callExpr("InInt", int, column, rowByRow, failing);
  assert.deepEqual(run(isIn, 1, null), [1, null]);
  assert.throws(() => run(isIn, 2), overflow);
});

test("row by row, MAKETIME ends at an invalid minute", () => {
  const second = callExpr("CastIntAsReal", real, failing);
  assert.throws(
    () => run(callExpr("MakeTime", duration, intExpr(1), column, second), 60),
    overflow,
  );
  assert.deepEqual(run(callExpr("MakeTime", duration, rowByRow, column, second), 60), [null]);
});

test("the fraction of a TIME that is cast from JSON depends on the evaluator", () => {
  const milliseconds = { ...duration, decimal: 3 };
  const cast = callExpr("CastJsonAsDuration", milliseconds, columnExpr(0, json));
  const text = (expr: Expr): Expr => callExpr("CastDurationAsString", string, expr);
  const of = (expr: Expr, value: Json): Value =>
    compileExpression(expr, [json], testContext()).as("string")([value]);
  const invalid = jsonString("a");
  assert.equal(of(text(cast), invalid), "00:00:00.000");
  assert.equal(of(callExpr("CoalesceString", string, text(cast)), invalid), "00:00:00");
  assert.equal(
    of(text(callExpr("IfNullDuration", milliseconds, cast, cast)), invalid),
    "00:00:00.000",
  );
  const precise = jsonDuration({ microseconds: 999_999, fsp: 6 });
  assert.equal(of(text(cast), precise), "00:00:00.999");
  assert.equal(
    of(callExpr("IfString", string, rowByRow, text(cast), text(cast)), precise),
    "00:00:00.999999",
  );
  assert.equal(
    of(text(callExpr("CastDurationAsDuration", milliseconds, cast)), precise),
    "00:00:01.000",
  );
});
