import assert from "node:assert/strict";
import { test } from "node:test";
import { SqlError, statementFlags } from "../context.ts";
import {
  callExpr,
  columnExpr,
  evaluateCall,
  fieldType,
  intExpr,
  stringExpr,
  testContext,
  types,
} from "../testing/expressions.ts";
import { type EvalType, evalTypeOf, type FieldType } from "../types/field-type.ts";
import { jsonInt } from "../types/json.ts";
import { formatTime, packTime, zeroTime } from "../types/time.ts";
import type { Value } from "../types/value.ts";
import { compileExpression, type Expr, expressionDepthMax, exprTypes } from "./compile.ts";
import type { Expression } from "./expression.ts";
import { sqlFunctions } from "./functions.ts";

function literal(tp: keyof typeof exprTypes, hex: string, type: FieldType): Expr {
  return { tp: exprTypes[tp], val: Buffer.from(hex, "hex"), children: [], sig: 0, fieldType: type };
}

function compile(expr: Expr, ...columns: FieldType[]): Expression {
  return compileExpression(expr, columns, testContext());
}

const nullExpr = literal("null", "", fieldType("null"));
const colors = fieldType("enum", { elems: ["red", "é"] });
const day = { ...zeroTime(types.time.tp), year: 2024, month: 6, day: 15 };

test("compile: literals of every type", () => {
  const cases: readonly (readonly [Expr, EvalType, Value])[] = [
    [nullExpr, "json", null],
    [literal("int64", "7fffffffffffffff", types.int), "int", -1],
    [literal("uint64", "ffffffffffffffff", types.unsigned), "int", 2n ** 64n - 1n],
    [literal("float64", "bff8000000000000", types.real), "real", 1.5],
    [literal("float64", "4007ffffffffffff", types.real), "real", -1.5],
    [
      literal("decimal", "03018105", { ...types.decimal, decimal: 2 }),
      "decimal",
      { units: 150, scale: 2 },
    ],
    [literal("string", "c3a9", types.string), "string", "\xc3\xa9"],
    [literal("string", "0141", types.binary), "int", 321],
    [literal("bit", "0141", fieldType("bit")), "real", 321],
    [literal("enum", "0000000000000002", colors), "string", "\xc3\xa9"],
    [
      literal("duration", "80000000000003e8", { ...types.duration, decimal: 6 }),
      "duration",
      { microseconds: 1, fsp: 6 },
    ],
    [literal("json", "0a090700000000000000", types.json), "json", jsonInt(7, false)],
    [literal("vector", "010000000000c03f", types.vector), "vector", Float32Array.of(1.5)],
  ];
  for (const [expr, type, value] of cases) assert.deepEqual(compile(expr).as(type)([]), value);
});

test("compile: a TIMESTAMP literal arrives in UTC, and a DATETIME in the session's zone", () => {
  const context = testContext({ timeZoneOffsetSeconds: 3600 });
  const shown = [fieldType("timestamp"), types.time].map((type) => {
    const expr = literal("time", packTime(day).toString(16).padStart(16, "0"), {
      ...type,
      decimal: 0,
    });
    return formatTime(compileExpression(expr, [], context).as("time")([]) ?? assert.fail());
  });
  assert.deepEqual(shown, ["2024-06-15 01:00:00", "2024-06-15 00:00:00"]);
});

test("compile: BIT, ENUM and SET columns read as numbers and as strings", () => {
  for (const [type, number, text] of [
    [fieldType("bit", { flen: 9 }), 65, "\0A"],
    [colors, 1, "red"],
    [colors, 0, ""],
    [fieldType("set", { elems: ["a", "b", "c"] }), 5, "a,c"],
  ] as const) {
    const column = compile(columnExpr(0, type), type);
    const readings = (["int", "real", "string"] as const).map((as) => column.as(as)([number]));
    assert.deepEqual(readings, [number, number, text]);
  }
});

test("compile: an unknown signature is an error that names it and the remedy", () => {
  const sleep = callExpr("Sleep", types.int, intExpr(1));
  assert.throws(() => compile(sleep), /signature Sleep;.*sampan kv tidb-blacklist/);
  assert.throws(() => compile({ ...sleep, sig: 99_999 }), /signature number 99999;/);
});

test("compile: a malformed expression is an error", () => {
  for (const [expr, message] of [
    [columnExpr(1, types.int), /column 1 of a row of 1/],
    [columnExpr(-1, types.int), /column -1/],
    [literal("int64", "80", types.int), /1 bytes instead of 8/],
    [literal("decimal", "4100", types.decimal), /malformed decimal/],
    [{ ...nullExpr, tp: 77 }, /expressions of type 77/],
    [callExpr("PlusInt", types.int, intExpr(1)), /PlusInt needs more than 1 arguments/],
    [callExpr("PlusReal", types.real, intExpr(1), intExpr(1)), /expected a value of type real/],
    [{ ...callExpr("PI", types.real), fieldType: undefined }, /PI has no result type/],
  ] as const) {
    assert.throws(() => compile(expr, types.int), { name: "SqlError", message });
  }
});

test("compile: every signature refuses arguments of the wrong number or type, or evaluates them", () => {
  const lists = [
    [],
    [nullExpr],
    [intExpr(-1)],
    [stringExpr("x"), intExpr(0)],
    [nullExpr, nullExpr, nullExpr],
  ];
  for (const [name, { returns }] of sqlFunctions) {
    for (const args of lists) {
      try {
        assert.notEqual(
          compile(callExpr(name, types[returns], ...args)).as(returns)([]),
          undefined,
        );
      } catch (error) {
        assert.ok(error instanceof SqlError, `${name} with ${args.length} arguments: ${error}`);
      }
    }
  }
});

test("compile: nesting is bounded", () => {
  const step = callExpr("PlusInt", types.int);
  let expr = intExpr(1);
  for (let depth = 1; depth < expressionDepthMax; depth += 1)
    expr = { ...step, children: [expr, intExpr(1)] };
  assert.equal(compile(expr).as("int")([]), expressionDepthMax);
  assert.throws(() => compile(callExpr("AbsInt", types.int, expr)), /nested more than 1000 levels/);
});

/** For each type: a value, an equal one, and a greater one. */
const samples: readonly (readonly [string, FieldType, Value, Value, Value])[] = [
  ["Int", types.unsigned, 2n ** 63n, 2n ** 63n, 2n ** 63n + 1n],
  ["Real", types.real, 0, -0, 0.1],
  [
    "Decimal",
    types.decimal,
    { units: 10, scale: 0 },
    { units: 1000, scale: 2 },
    { units: 101, scale: 1 },
  ],
  ["String", { ...types.string, collate: -45 }, "a", "A ", "B"],
  ["Time", types.time, day, { ...day, fsp: 3 }, { ...day, microsecond: 1 }],
  [
    "Duration",
    types.duration,
    { microseconds: -1, fsp: 6 },
    { microseconds: -1, fsp: 6 },
    { microseconds: 0, fsp: 6 },
  ],
  ["Json", types.json, jsonInt(1, false), jsonInt(1, true), jsonInt(2, false)],
  ["VectorFloat32", types.vector, Float32Array.of(1), Float32Array.of(1), Float32Array.of(1, 0)],
];

test("comparison: every operator on every type", () => {
  const expected = {
    LT: [1, 0, 0, null, null],
    LE: [1, 1, 0, null, null],
    EQ: [0, 1, 0, null, null],
    NE: [1, 0, 1, null, null],
    GE: [0, 1, 1, null, null],
    GT: [0, 0, 1, null, null],
    NullEQ: [0, 1, 0, 0, 1],
  };
  for (const [name, type, low, same, high] of samples) {
    const result = { ...types.int, collate: type.collate };
    const pairs = [
      [low, high],
      [low, same],
      [high, low],
      [low, null],
      [null, null],
    ];
    for (const [operator, results] of Object.entries(expected)) {
      const actual = pairs.map(
        (pair) =>
          evaluateCall(
            operator + name,
            result,
            pair.map((value) => [type, value]),
          ).value,
      );
      assert.deepEqual(actual, results, operator + name);
    }
    const nulls = [low, null].map(
      (value) => evaluateCall(`${name}IsNull`, types.int, [[type, value]]).value,
    );
    assert.deepEqual(nulls, [0, 1], name);
  }
});

test("comparison: IN is the same for constants and for columns", () => {
  for (const [name, type, low, same, high] of samples.slice(0, -1)) {
    for (const isConstant of [false, true]) {
      const isIn = (...values: Value[]): Value | undefined => {
        const args = values.map((_, offset) => ({
          type,
          isConstant,
          as: (as: EvalType) => () =>
            compile(columnExpr(0, type), type).as(as)([values[offset] ?? null]),
        })) as Expression[];
        const arg = (index: number): Expression => args[index] ?? assert.fail();
        const call = {
          context: testContext(),
          type,
          args,
          arg,
          caller: undefined,
          isRowByRow: false,
          skipsArguments: false,
          isInUnion: false,
        };
        return sqlFunctions.get(`In${name}`)?.build(call)([]);
      };
      const results = [
        isIn(low, high, null, same),
        isIn(low, high),
        isIn(low, high, null),
        isIn(null, low),
      ];
      assert.deepEqual(results, [1, 0, null, null], name);
    }
  }
});

test("control: IF, CASE, IFNULL and COALESCE choose among values of every type", () => {
  for (const [name, type, low, , high] of samples) {
    const choose = (signature: string, ...values: readonly (Value | boolean)[]): Value =>
      evaluateCall(
        signature + name,
        { ...type, decimal: evalTypeOf(type) === "duration" ? 6 : 0 },
        values.map((value) =>
          typeof value === "boolean" ? [types.int, Number(value)] : [type, value],
        ),
      ).value;
    assert.deepEqual(
      [
        choose("If", true, low, high),
        choose("If", false, low, high),
        choose("CaseWhen", false, low, true, high, low),
        choose("CaseWhen", false, low),
        choose("IfNull", null, high),
        choose("Coalesce", null, low, high),
      ],
      [low, high, high, null, high, low],
      name,
    );
  }
});

test("logic: AND, OR and XOR have three values, and what decides a result ends the evaluation", () => {
  const operands = [0, -2, null];
  const table = (signature: string): Value[] =>
    operands.flatMap((a) =>
      operands.map(
        (b) =>
          evaluateCall(signature, types.int, [
            [types.int, a],
            [types.int, b],
          ]).value,
      ),
    );
  assert.deepEqual(table("LogicalAnd"), [0, 0, 0, 0, 1, null, 0, null, null]);
  assert.deepEqual(table("LogicalOr"), [0, 1, null, 1, 1, 1, null, 1, null]);
  assert.deepEqual(table("LogicalXor"), [0, 1, null, 1, 0, null, null, null, null]);
  const overflow = callExpr("AbsInt", types.int, intExpr(-(2n ** 63n)));
  assert.equal(compile(callExpr("LogicalAnd", types.int, intExpr(0), overflow)).as("int")([]), 0);
  assert.equal(
    compile(callExpr("IfInt", types.int, nullExpr, overflow, intExpr(5))).as("int")([]),
    5,
  );
});

test("logic: NOT, IS TRUE and IS FALSE", () => {
  for (const [signature, results] of Object.entries({
    UnaryNotReal: [1, 0, null],
    RealIsTrue: [0, 1, 0],
    RealIsFalse: [1, 0, 0],
    RealIsTrueWithNull: [0, 1, null],
  })) {
    const actual = [-0, 0.1, null].map(
      (value) => evaluateCall(signature, types.int, [[types.real, value]]).value,
    );
    assert.deepEqual(actual, results, signature);
  }
});

test("compile: invalid bytes are NULL in a CAST, and an error in an implicit conversion", () => {
  const converted = callExpr("FromBinary", types.string, literal("string", "c328", types.binary));
  const run = (signature: string, context = testContext()): unknown => {
    const call = compileExpression(callExpr(signature, types.string, converted), [], context);
    return [call.as("string")([]), context.warnings.map(({ code }) => code)];
  };
  assert.deepEqual(run("CastStringAsString"), [null, [3854]]);
  assert.throws(() => run("Concat"), { code: 3854 });
  const lenientWrite = testContext({
    flags: statementFlags.inInsert | statementFlags.truncateAsWarning,
  });
  assert.throws(() => run("CastStringAsString", lenientWrite), { code: 3854 });
});

test("compile: CONCAT and IN evaluate the arguments after the one that decides the result", () => {
  const failing = callExpr("ModInt", types.int, intExpr(1), intExpr(0));
  for (const expr of [
    callExpr("Concat", types.string, nullExpr, callExpr("CastIntAsString", types.string, failing)),
    callExpr("InInt", types.int, intExpr(1), intExpr(1), failing),
    callExpr("InInt", types.int, nullExpr, failing),
  ]) {
    const compiled = compileExpression(expr, [], testContext({ flags: 0 }));
    assert.throws(() => compiled.as(evalTypeOf(compiled.type))([]), { code: 1365 });
  }
});

test("compile: the parts of a duration are NULL if it fails, but its seconds are an error", () => {
  const failing = callExpr("CastIntAsDuration", types.duration, intExpr(8_390_000));
  const run = (signature: string): Value =>
    compileExpression(callExpr(signature, types.int, failing), [], testContext({ flags: 0 })).as(
      "int",
    )([]);
  for (const signature of ["Hour", "Minute", "Second", "MicroSecond"])
    assert.equal(run(signature), null);
  assert.throws(() => run("TimeToSec"), { code: 1690 });
});

test("compile: a cast to BINARY gives bytes, although TiDB sends it with the connection's collation", () => {
  const type = fieldType("string", { charset: "binary", collate: -45, flen: 3 });
  const cast = compile(callExpr("CastStringAsString", type, stringExpr("a")));
  assert.equal(cast.type.collate, -63);
  assert.equal(cast.as("string")([]), "a\0\0");
});
