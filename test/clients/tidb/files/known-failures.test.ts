import assert from "node:assert/strict";
import { test } from "node:test";
import { differencesOf } from "./compare.ts";
import { type KnownFailure, unexpectedResults } from "./known-failures.ts";

const known: KnownFailure = { file: "sample", line: 3, got: /^7\n$/, reason: "a tie" };

function judge(a: number, b: number, listed: readonly KnownFailure[]): string[] {
  const steps = [
    { echo: "select a;\n", output: `${a}\n` },
    { echo: "select b;\n", output: `${b}\n` },
  ];
  return unexpectedResults(differencesOf(steps, "select a;\n1\nselect b;\n2\n"), listed);
}

test("a SQL file passes with exactly its known failures", () => {
  assert.deepEqual(judge(1, 2, []), []);
  assert.deepEqual(judge(1, 7, [known]), []);
});

test("a new difference fails a SQL file, even if it has a known failure", () => {
  const failure = 'line 1 of the result: "select a;" gave "7", not "1"';
  assert.deepEqual(judge(7, 2, []), [failure]);
  assert.deepEqual(judge(7, 7, [known]), [failure]);
});

test("a known failure with another output fails the SQL file", () => {
  assert.deepEqual(judge(1, 8, [known]), ['line 3 of the result: "select b;" gave "8", not "2"']);
});

test("a known failure that passes fails the SQL file", () => {
  assert.deepEqual(judge(1, 2, [known]), [
    "line 3 of the result is a known failure, but did not differ",
  ]);
  assert.deepEqual(judge(1, 2, [{ ...known, isIntermittent: true }]), []);
});
