// DEGREES of a huge number is infinite, and SIN of that is NaN. The expected values are TiDB's.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Argument,
  callExpr,
  columnExpr,
  evaluateCall,
  fieldType,
  intExpr,
  stringExpr,
  testContext,
  types,
} from "../testing/expressions.ts";
import { signedMin } from "../types/int.ts";
import type { Value } from "../types/value.ts";
import { compileExpression, type Expr } from "./compile.ts";

const { int, real, string } = types;
const infinity = Number.POSITIVE_INFINITY;
const nan = Number.NaN;
const reals = (values: readonly number[]): Argument[] => values.map((value) => [real, value]);

test("infinity: functions of reals give what TiDB gives", () => {
  const cases = [
    ["ModReal", real, [infinity, 3], nan],
    ["MultiplyReal", real, [infinity, 0], nan],
    ["DivideReal", real, [infinity, infinity], nan],
    ["RoundReal", real, [nan], 0],
    ["Log2", real, [infinity], infinity],
    ["Pow", real, [1, nan], 1],
    ["Pow", real, [-1, -infinity], 1],
    ["Atan2Args", real, [infinity, infinity], Math.PI / 4],
    ["Atan2Args", real, [-1, -infinity], -Math.PI],
    ["Sign", int, [nan], 0],
    ["CastRealAsInt", int, [nan], signedMin],
    ["EQReal", int, [nan, 1], 0],
    ["EQReal", int, [nan, nan], 1],
    ["LTReal", int, [nan, 1], 1],
    ["GTReal", int, [1, nan], 1],
  ] as const;
  for (const [signature, type, args, value] of cases) {
    const outcome = evaluateCall(signature, type, reals(args));
    assert.deepEqual(outcome, { value, warnings: [] }, `${signature} ${args}`);
  }
});

test("infinity: an infinite product, or a difference that is NaN, is out of range", () => {
  for (const signature of ["MultiplyReal", "MinusReal"])
    assert.match(evaluateCall(signature, real, reals([infinity, infinity])).error ?? "", /^1690 /);
});

test("infinity: DATE_ADD warns of such a date or interval", () => {
  const run = (signature: string, date: Expr, interval: Expr, value: number): [Value, number] => {
    const context = testContext();
    const expr = callExpr(signature, string, date, interval, stringExpr("DAY"));
    return [compileExpression(expr, [real], context).as("string")([value]), context.warningCount];
  };
  const column = columnExpr(0, real);
  const day = "2020-01-01";
  for (const value of [infinity, -infinity, nan]) {
    assert.deepEqual(run("AddDateRealInt", column, intExpr(1), value), [null, 1]);
    assert.deepEqual(run("AddDateStringReal", stringExpr(day), column, value), [day, 1]);
  }
});

test("infinity: a JSON document with such a number has no text", () => {
  const number = callExpr("CastRealAsJson", types.json, columnExpr(0, real));
  const expr = callExpr("CastJsonAsString", string, callExpr("JsonArraySig", types.json, number));
  const text = compileExpression(expr, [real], testContext()).as("string");
  assert.deepEqual(
    [infinity, nan, 1.5].map((value) => text([value])),
    ["", "", "[1.5]"],
  );
});

test("infinity: a FLOAT that is too large for single precision is shown as infinite", () => {
  const text = (value: number): Value =>
    evaluateCall("CastRealAsString", string, [[fieldType("float"), value]]).value;
  assert.deepEqual([1.7e308, -1e39].map(text), ["+Inf", "-Inf"]);
});
