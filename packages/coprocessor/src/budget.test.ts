import assert from "node:assert/strict";
import { test } from "node:test";
import { type Limits, noLimits } from "./budget.ts";
import { createExecution } from "./executors/execution.ts";
import type { Expr } from "./expressions/expr.ts";
import { type DagRequest, encodeTypes } from "./request.ts";
import { callExpr, columnExpr, intExpr, testContext, types } from "./testing/expressions.ts";
import { columnInfo, dagRequest, executor, pairsOf, tableScan } from "./testing/requests.ts";

const { int, json, string } = types;
const scan = tableScan([columnInfo(1, string)]);
const text = columnExpr(0, string);
const lengthOf = (expr: Expr): Expr => callExpr("Length", int, expr);
const hexOf = (expr: Expr): Expr => callExpr("HexStrArg", string, expr);
const times = <Item>(count: number, item: Item): Item[] => Array(count).fill(item);

function projecting(...exprs: readonly Expr[]): DagRequest {
  return dagRequest([scan, executor("projection", { projection: { exprs } })], 1);
}

/** Runs the request over five rows of 100 bytes. */
function run(request: DagRequest, limits: Partial<Limits>, externalBytes = (): number => 0): void {
  const host = { ...testContext().host, limits: { ...noLimits, ...limits }, externalBytes };
  const execution = createExecution(request, host);
  for (const [key, value] of pairsOf([string], times(5, ["x".repeat(100)])))
    execution.push(key, value);
  execution.finish();
}

test("a value that grows beyond its limit ends the evaluation, even inside another function", () => {
  run(projecting(lengthOf(hexOf(hexOf(text)))), { valueBytesMax: 400 });
  const request = projecting(lengthOf(hexOf(hexOf(hexOf(text)))));
  assert.throws(() => run(request, { valueBytesMax: 400 }), /a value .* more than 400 bytes/);
});

test("arguments count as held until their function returns, and results until the next row", () => {
  const limits = { heldBytesMax: 1000 };
  run(projecting(...times(50, lengthOf(text))), limits);
  run(projecting(...times(10, text)), limits);
  const document = callExpr("CastStringAsJson", json, text);
  for (const request of [
    projecting(...times(11, text)),
    projecting(lengthOf(callExpr("Concat", string, ...times(11, text)))),
    projecting(
      callExpr("JsonLengthSig", int, callExpr("JsonArraySig", json, ...times(11, document))),
    ),
  ]) {
    assert.throws(() => run(request, limits), /set of values has more than 1000 bytes/);
  }
});

test("work is limited for each row and for the request", () => {
  const request = projecting(...times(3, lengthOf(text)));
  run(request, { rowWorkMax: 300, workMax: 1500 });
  assert.throws(() => run(request, { rowWorkMax: 299 }), /work for one row/);
  assert.throws(() => run(request, { workMax: 1499 }), /work for the request/);
  const regexp = projecting(callExpr("RegexpLikeSig", int, text, text));
  assert.throws(() => run(regexp, { rowWorkMax: 100_000 }), /work for one row/);
});

test("memory outside the heap is measured while large values are built", () => {
  const request = projecting(lengthOf(callExpr("Space", string, intExpr(2 ** 24))));
  run(request, { externalBytesMax: 9 }, () => 9);
  assert.throws(
    () => run(request, { externalBytesMax: 9 }, () => 10),
    /memory of the request's thread/,
  );
});

test("a row that repeats a column too often is refused, in both encodings", () => {
  for (const encodeType of Object.values(encodeTypes)) {
    const repeating = (count: number) =>
      dagRequest([scan], 0, { outputOffsets: times(count, 0), encodeType });
    run(repeating(9), { outputRowBytesMax: 1000 });
    assert.throws(() => run(repeating(10), { outputRowBytesMax: 1000 }), /a row of the result/);
  }
});
