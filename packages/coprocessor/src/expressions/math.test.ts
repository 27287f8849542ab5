import assert from "node:assert/strict";
import { test } from "node:test";
import { callExpr, intExpr, stringExpr, testContext, types } from "../testing/expressions.ts";
import { type FieldType, mysqlTypes } from "../types/field-type.ts";
import { compileExpression } from "./compile.ts";

test("CONV reads x'3132' as a number, and _binary'12' as text", () => {
  const convert = (type: Partial<FieldType>, from: number) => {
    const operand = stringExpr("12", { ...types.binary, ...type });
    const expr = callExpr("Conv", types.string, operand, intExpr(from), intExpr(10));
    return compileExpression(expr, [], testContext()).as("string")([]);
  };
  assert.deepEqual(
    [2, 16, -10, 1].map((from) => convert({ flen: 6, decimal: 0 }, from)),
    ["12594", "12594", "12594", null],
  );
  assert.equal(convert({ flen: 2 }, 16), "18");
  assert.equal(convert({ flen: 6 }, 16), "18");
  // The result of a subquery is a constant with the type of its column.
  assert.equal(convert({ tp: mysqlTypes.varchar, flen: 6, decimal: 0 }, 16), "18");
});
