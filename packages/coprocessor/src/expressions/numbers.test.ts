import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { statementFlags } from "../context.ts";
import {
  type Argument,
  callExpr,
  columnExpr,
  evaluateCall,
  fieldType,
  intExpr,
  testContext,
  types,
} from "../testing/expressions.ts";
import { columnDecimal, formatDecimal, parseDecimal, shownDecimal } from "../types/decimal.ts";
import { evalTypeOf, type FieldType, mysqlTypes } from "../types/field-type.ts";
import { encodeUtf8 } from "../types/utf8.ts";
import { type Decimal, toInt, type Value } from "../types/value.ts";
import { compileExpression, type Expr } from "./compile.ts";

const namedTypes: Readonly<Record<string, FieldType>> = {
  ...types,
  float: fieldType("float"),
  binary: { ...types.binary, tp: mysqlTypes.string },
};

/** Parses a name such as "decimal(12,3)". */
function typeOf(text: string): FieldType {
  const [name = "", flen = -1, decimal = -1] = text.match(/\w+/g) ?? [];
  return {
    ...(namedTypes[name] ?? assert.fail(text)),
    flen: Number(flen),
    decimal: Number(decimal),
  };
}

function parseValue(type: FieldType, text: string): Value {
  if (text === "NULL" || text === "error") return null;
  const evalType = evalTypeOf(type);
  if (evalType === "int") return toInt(BigInt(text));
  if (evalType === "real")
    return type.tp === mysqlTypes.float ? Math.fround(Number(text)) : Number(text);
  return evalType === "decimal" ? parseDecimal(text).value : encodeUtf8(JSON.parse(text) as string);
}

function argumentOf(cell: string): Argument {
  const type = typeOf(cell.slice(0, cell.indexOf(" ")));
  return [type, parseValue(type, cell.slice(cell.indexOf(" ") + 1))];
}

/** The recording has neither the sign of a zero nor the digits that a client would be shown. */
function comparable(value: Value): unknown {
  if (typeof value === "number") return value + 0;
  return typeof value === "object" && value !== null ? formatDecimal(value as Decimal) : value;
}

test("numbers: results, warnings and errors are those recorded from TiDB", () => {
  const text = readFileSync(
    join(import.meta.dirname, "../../src/expressions/testdata", "numbers.txt"),
    "utf8",
  );
  const lines = text.split("\n").filter((line) => /^\w/.test(line));
  assert.ok(lines.length > 300);
  for (const line of lines) {
    const [[head = "", ...args] = [], [result = "", ...codes] = []] = line
      .split(" => ")
      .map((side) => side.split(" | "));
    const [signature = "", typeName = ""] = head.split(" ");
    const type = typeOf(typeName);
    const { value, warnings, error } = evaluateCall(signature, type, args.map(argumentOf));
    const reported = error === undefined ? warnings : [...warnings, error];
    assert.deepEqual(
      [comparable(value), error !== undefined, reported.map((message) => message.slice(0, 4))],
      [comparable(parseValue(type, result)), result === "error", codes],
      line,
    );
  }
});

test("numbers: the statement decides whether a loss is ignored, a warning or an error", () => {
  const losses = [
    ["CastStringAsInt", "int", 'string "12x"', 12, "1292 Truncated incorrect INTEGER value: '12x'"],
    [
      "CastStringAsReal",
      "real",
      'string " 1.5é"',
      1.5,
      "1292 Truncated incorrect DOUBLE value: '1.5é'",
    ],
    ["CastRealAsInt", "int", "real -1e30", -(2n ** 63n), "1690 constant -1e+30 overflows bigint"],
    [
      "CastIntAsString",
      "string(2)",
      "int 123",
      "12",
      "1406 Data Too Long, field len 2, data len 3",
    ],
    [
      "CastIntAsDecimal",
      "decimal(3,1)",
      "int 100",
      { units: 999, scale: 1 },
      "1690 DECIMAL value is out of range in '(3, 1)'",
    ],
  ] as const;
  for (const [signature, type, arg, value, message] of losses) {
    const run = (flags: number): unknown =>
      evaluateCall(signature, typeOf(type), [argumentOf(arg)], { flags });
    assert.deepEqual(run(statementFlags.ignoreTruncate), { value, warnings: [] });
    assert.deepEqual(run(statementFlags.truncateAsWarning), { value, warnings: [message] });
    assert.deepEqual(run(0), { value: null, warnings: [], error: message });
  }
  const division = evaluateCall("ModInt", types.int, ["int 1", "int 0"].map(argumentOf), {
    flags: 0,
  });
  assert.equal(division.error, "1365 Division by 0");
});

test("numbers: a quotient has the digits of div_precision_increment", () => {
  const args = ["decimal 2", "decimal 3"].map(argumentOf);
  const divide = (divPrecisionIncrement: number): Value =>
    evaluateCall("DivideDecimal", types.decimal, args, { divPrecisionIncrement }).value;
  assert.deepEqual(divide(4), { units: 666_666_666, scale: 9, resultScale: 4, countedDigits: 0 });
  assert.deepEqual(divide(10), {
    units: 666_666_666_666_666_666n,
    scale: 18,
    resultScale: 10,
    countedDigits: 0,
  });
});

test("numbers: a signed result of unsigned operands may be negative, as NO_UNSIGNED_SUBTRACTION asks", () => {
  assert.equal(
    evaluateCall("MinusInt", types.int, ["unsigned 1", "unsigned 3"].map(argumentOf)).value,
    -2,
  );
});

test("numbers: only a signed 0 minus the smallest integer wraps around", () => {
  const minus = (left: string) =>
    evaluateCall("MinusInt", types.int, [left, "int -9223372036854775808"].map(argumentOf));
  assert.equal(minus("int 0").value, -(2n ** 63n));
  assert.match(minus("int 1").error ?? "", /^1690/);
  assert.match(minus("unsigned 0").error ?? "", /^1690/);
});

test("numbers: an infinite double is no decimal", () => {
  assert.equal(
    evaluateCall("CastRealAsDecimal", typeOf("decimal(65,30)"), [argumentOf("real -Infinity")])
      .error,
    "1292 Truncated incorrect DECIMAL value: 'Inf'",
  );
});

test("numbers: a text of more than 81 digits keeps the last ones, and none after the point", () => {
  const cast = (zeros: number): unknown =>
    comparable(
      evaluateCall("CastStringAsDecimal", typeOf("decimal(10,2)"), [
        [types.string, `-17${"0".repeat(zeros)}`],
      ]).value,
    );
  assert.equal(cast(307), "0");
  assert.equal(cast(80), "-99999999.99");
});

test("numbers: a computed factor takes whole words, so a long product keeps fewer digits", () => {
  const { decimal } = types;
  const times = (a: Expr, b: Expr): Expr => callExpr("MultiplyDecimal", decimal, a, b);
  const [a, b] = [columnExpr(0, decimal), columnExpr(1, decimal)];
  const run = (expr: Expr, ...row: string[]): unknown =>
    comparable(
      compileExpression(expr, [decimal, decimal], testContext()).as("decimal")(
        row.map((text) => parseDecimal(text).value),
      ),
    );
  const nines = `${"9".repeat(35)}.${"9".repeat(30)}`;
  const whole = `2${"9".repeat(35)}`;
  const three = callExpr("CastIntAsDecimal", typeOf("decimal(20,6)"), intExpr(3));
  assert.equal(run(times(a, b), "3.000000", nines), `${whole}.${"9".repeat(29)}70`);
  assert.equal(run(times(three, b), "0", nines), `${whole}.${"9".repeat(26)}70000`);
  const chosen = (condition: number): Expr =>
    callExpr("IfDecimal", decimal, intExpr(condition), three, a);
  assert.equal(run(times(chosen(0), b), "3.000000", nines), run(times(a, b), "3.000000", nines));
  assert.equal(run(times(chosen(1), b), "3.000000", nines), run(times(three, b), "0", nines));
  const difference = callExpr("MinusDecimal", decimal, callExpr("FloorDecToDec", decimal, b), a);
  assert.equal(
    run(times(difference, callExpr("ModDecimal", decimal, b, a)), "1.00", nines),
    `${"9".repeat(29)}899998.${"0".repeat(29)}20`,
  );
  const product = times(callExpr("CastIntAsDecimal", decimal, intExpr(31)), b);
  assert.equal(
    run(times(a, product), `64.${"0".repeat(30)}`, `-0.${"0".repeat(29)}1`),
    `0.${"0".repeat(30)}`,
  );
});

test("numbers: a long product counts the leading zeros of columns and sums as TiDB does", () => {
  const { decimal } = types;
  const [a, b, c] = [columnExpr(0, decimal), columnExpr(1, decimal), columnExpr(2, decimal)];
  const times = (factor: Expr, ...row: string[]): string => {
    const expr = callExpr("MultiplyDecimal", decimal, a, factor);
    const evaluate = compileExpression(expr, [decimal, decimal, decimal], testContext()).as(
      "decimal",
    );
    const product = evaluate(row.map((text) => columnDecimal(parseDecimal(text).value, 65)));
    return formatDecimal(shownDecimal(product as Decimal));
  };
  assert.equal(
    times(b, "-71.315111779399435250778005732746", "7.5227723181076594543174959818"),
    "-536.487348756819540188147542511079",
  );
  const terms = ["-0.2182478145239067843305093764", "0.44837456959081814905"];
  assert.equal(
    times(
      callExpr("PlusDecimal", decimal, b, c),
      "-57653.131049227647231847269675831150",
      ...terms,
    ),
    "-13267.527967806153392605205060003972",
  );
});

test("numbers: in a UNION, a negative number becomes an unsigned 0", () => {
  const cast = callExpr("CastIntAsInt", types.unsigned, intExpr(-1));
  const run = (...val: number[]): Value =>
    compileExpression({ ...cast, val: Buffer.from(val) }, [], testContext()).as("int")([]);
  assert.equal(run(0x08, 1), 0);
  assert.equal(run(0x08, 0), 2n ** 64n - 1n);
});
