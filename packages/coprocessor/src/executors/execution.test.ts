// Runs in its own process, because it measures memory.

import assert from "node:assert/strict";
import test from "node:test";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { statementFlags } from "../context.ts";
import { type Expr, exprTypes } from "../expressions/expr.ts";
import type { DagRequest, Executor } from "../request.ts";
import {
  callExpr,
  columnExpr,
  fieldType,
  intExpr,
  stringExpr,
  testContext,
  types,
} from "../testing/expressions.ts";
import {
  columnInfo,
  dagRequest,
  execute,
  executor,
  hex,
  indexScan,
  pairsOf,
  rowsOf,
  tableScan,
} from "../testing/requests.ts";
import { type FieldType, mysqlTypes } from "../types/field-type.ts";
import { decodeJson } from "../types/json.ts";
import { parseJson } from "../types/json-text.ts";
import { makeTime, zeroTime } from "../types/time.ts";
import type { Row, Value } from "../types/value.ts";
import { aggregateTypes } from "./aggregates.ts";
import { createExecution } from "./execution.ts";
import { executorsMax } from "./plan.ts";
import { detached, heldBytesMax } from "./stage.ts";
import { heldRowsMax } from "./top-n.ts";

const { int, unsigned, real, decimal, string } = types;
const caseless = fieldType("varchar", { collate: -45 });
const letters = fieldType("enum", { elems: ["z", "a", "m"] });

function scanOf(columns: readonly FieldType[]): Executor {
  return tableScan(columns.map((type, index) => columnInfo(index + 1, type)));
}

function run(
  columns: readonly FieldType[],
  rows: readonly Row[],
  stages: readonly Executor[],
  output: readonly FieldType[] = columns,
): Row[] {
  const request = dagRequest([scanOf(columns), ...stages], output.length);
  return rowsOf(execute(request, pairsOf(columns, rows)).chunks, output);
}

function single(values: readonly Value[]): Row[] {
  return values.map((value) => [value]);
}

function call(name: keyof typeof aggregateTypes, fieldType: FieldType, ...children: Expr[]): Expr {
  return { tp: aggregateTypes[name], val: hex(""), children, sig: 0, fieldType };
}

const countAll = call("count", int, intExpr(1));

function where(...conditions: Expr[]): Executor {
  return executor("selection", { selection: { conditions } });
}

function grouped(aggFunc: Expr[], groupBy: Expr[] = []): Executor {
  return executor("hashAggregation", { aggregation: { aggFunc, groupBy } });
}

function ascending(expr: Expr) {
  return { expr, desc: false };
}

function limited(limit: bigint, ...partitions: Expr[]): Executor {
  const partitionBy = partitions.map(ascending);
  return executor("limit", { limit: { limit, partitionBy, truncateKeyExpr: [] } });
}

function limitedWithTies(limit: bigint, ...truncateKeyExpr: Expr[]): Executor {
  return executor("limit", { limit: { limit, partitionBy: [], truncateKeyExpr } });
}

function top(limit: bigint, expr: Expr, desc = false, ...partitions: Expr[]): Executor {
  return executor("topN", {
    topN: { limit, orderBy: [{ expr, desc }], partitionBy: partitions.map(ascending) },
  });
}

test("a condition of any type passes a row unless it is zero or NULL", () => {
  const cases: readonly (readonly [FieldType, zero: Value, other: Value])[] = [
    [int, 0, -1],
    [real, 0, 0.1],
    [decimal, { units: 0, scale: 1 }, { units: 1, scale: 1 }],
    [string, "abc", "0.2x"],
    [letters, 0, 1],
    [
      types.time,
      zeroTime(mysqlTypes.datetime),
      makeTime(2024, 1, 2, 0, 0, 0, 0, mysqlTypes.datetime, 0),
    ],
    [types.duration, { microseconds: 0, fsp: 0 }, { microseconds: -1e6, fsp: 0 }],
    [types.json, parseJson("0.0"), parseJson("false")],
  ];
  for (const [type, zero, other] of cases) {
    assert.deepEqual(run([type], single([zero, null, other]), [where(columnExpr(0, type))]), [
      [other],
    ]);
  }
});

test("a condition that is NaN is true", () => {
  const sine = callExpr("Sin", real, callExpr("Degrees", real, columnExpr(0, real)));
  assert.deepEqual(run([real], single([0, 1.7e308]), [where(sine)]), [[1.7e308]]);
});

test("a product that is too small for any of its digits is still true", () => {
  const tiny = { units: 1, scale: 30 };
  const square = callExpr(
    "MultiplyDecimal",
    decimal,
    columnExpr(0, decimal),
    columnExpr(0, decimal),
  );
  assert.deepEqual(run([decimal], single([tiny, { units: 0, scale: 30 }]), [where(square)]), [
    [tiny],
  ]);
});

test("the invalid value of an ENUM with an empty member is true, as in TiDB", () => {
  const type = fieldType("enum", { elems: ["a", ""] });
  assert.deepEqual(run([type], single([0, null, 2]), [where(columnExpr(0, type))]), [[0], [2]]);
});

test("a column is decoded only if it is used, and only for rows that pass the filter", () => {
  const pairs = pairsOf([int, string], [[0, "no integer"]]);
  const scan = scanOf([int, int]);
  assert.deepEqual(rowsOf(execute(dagRequest([scan], 1), pairs).chunks, [int]), [[0]]);
  assert.deepEqual(execute(dagRequest([scan, where(columnExpr(0, int))], 2), pairs).chunks, []);
  assert.throws(() => execute(dagRequest([scan], 2), pairs), /cannot decode/);
});

test("the stages after a projection see its columns", () => {
  const exprs = [callExpr("PlusInt", int, columnExpr(1, int), intExpr(1)), columnExpr(0, letters)];
  const stages = [executor("projection", { projection: { exprs } }), where(columnExpr(0, int))];
  assert.deepEqual(
    run(
      [letters, int],
      [
        [1, -1],
        [3, 4],
      ],
      stages,
      [int, letters],
    ),
    [[5, 3]],
  );
});

test("a limit ends the scan at its last row", () => {
  const execution = createExecution(
    dagRequest([scanOf([int]), limited(2n)], 1),
    testContext().host,
  );
  const answers = pairsOf([int], single([1, 2, 3])).map(([key, value]) =>
    execution.push(key, value),
  );
  assert.deepEqual(answers, [true, false, false]);
  assert.deepEqual(rowsOf(execution.finish().chunks, [int]), [[1], [2]]);
  assert.deepEqual(run([int], [[1]], [limited(0n)]), []);
  assert.deepEqual(run([int], [[1]], [limited(2n ** 64n - 1n)]), [[1]]);
});

test("a limit with a truncate key also passes the rows that tie with its last one", () => {
  const prefixes = [null, null, "ab", "AB", "ab ", "b", "ab"];
  const rows = prefixes.map((prefix, at): Row => [prefix, at < 4 ? 0 : 1]);
  const [prefix, number] = [columnExpr(0, caseless), columnExpr(1, int)];
  const countsWith = (...keys: Expr[]): number[] =>
    [0n, 1n, 2n, 3n, 4n, 5n, 6n, 9n].map((limit) => {
      const passed = run([caseless, int], rows, [limitedWithTies(limit, ...keys)]);
      assert.deepEqual(passed, rows.slice(0, passed.length));
      return passed.length;
    });
  assert.deepEqual(countsWith(prefix), [0, 2, 2, 5, 5, 5, 6, 7]);
  assert.deepEqual(countsWith(prefix, number), [0, 2, 2, 4, 4, 5, 6, 7]);
});

test("top N gives what a stable sort does", () => {
  const rows = Array.from({ length: 500 }, (_, index) => [(index * 7919) % 101, index] as const);
  for (const limit of [0, 1, 7, 100, 499, 1000]) {
    const expected = rows.toSorted((a, b) => b[0] - a[0]).slice(0, limit);
    assert.deepEqual(
      run([int, int], rows, [top(BigInt(limit), columnExpr(0, int), true)]),
      expected,
    );
  }
});

test("top N puts NULL first, and orders strings by collation and an ENUM by number", () => {
  const sorted = (type: FieldType, values: Value[]) =>
    run([type], single(values), [top(9n, columnExpr(0, type))]).flat();
  assert.deepEqual(sorted(caseless, ["B", null, "a"]), [null, "a", "B"]);
  assert.deepEqual(sorted(letters, [2, 3, 1]), [1, 2, 3]);
});

test("top N compares keys of type FLOAT with single precision", () => {
  const key = callExpr("CastIntAsReal", fieldType("float"), columnExpr(0, int));
  assert.deepEqual(run([int], single([2 ** 24, 2 ** 24 + 1]), [top(1n, key, true)]), [[2 ** 24]]);
});

test("the stages after a top N get the columns of the rows that it kept", () => {
  const rows = [
    [3, "c", 1],
    [1, "a", 0],
    [2, "b", 1],
    [4, "d", 1],
  ];
  const stages = [
    top(3n, columnExpr(0, int)),
    where(columnExpr(2, int)),
    top(1n, columnExpr(1, string), true),
  ];
  assert.deepEqual(run([int, string, int], rows, stages), [[3, "c", 1]]);
});

test("top N and limit apply to each partition", () => {
  const rows = [
    ["a", 2],
    ["A", 1],
    [null, 9],
    [null, 8],
    ["b", 5],
  ];
  const partition = columnExpr(0, caseless);
  const seconds = (stage: Executor) => run([caseless, int], rows, [stage]).map((row) => row[1]);
  assert.deepEqual(seconds(top(1n, columnExpr(1, int), false, partition)), [1, 8, 5]);
  assert.deepEqual(seconds(limited(1n, partition)), [2, 9, 5]);
});

test("a top N that is too large to hold passes on sorted runs and loses no row", () => {
  const values = Array.from({ length: heldRowsMax + 2 }, (_, index) => index);
  const output = run([int], single(values), [top(2n ** 40n, columnExpr(0, int), true)]).flat();
  assert.deepEqual(output, [...values.slice(0, -2).reverse(), ...values.slice(-2).reverse()]);
});

test("each aggregate gives its partial result", () => {
  const large = 2n ** 63n - 1n;
  const safe = Number.MAX_SAFE_INTEGER;
  const cents = (...amounts: number[]) => amounts.map((units) => ({ units, scale: 2 }));
  const cases: readonly (readonly [
    keyof typeof aggregateTypes,
    FieldType,
    Value[],
    FieldType,
    Value,
  ])[] = [
    ["count", int, [1, null, 1], int, 2],
    ["sum", int, [large, null, large], decimal, { units: 2n * large, scale: 0 }],
    ["sum", int, [null], decimal, null],
    [
      "sum",
      decimal,
      [
        { units: 15, scale: 1 },
        { units: -25, scale: 2 },
      ],
      decimal,
      { units: 125, scale: 2 },
    ],
    [
      "sum",
      decimal,
      cents(safe, safe, safe, -1),
      decimal,
      { units: 3n * BigInt(safe) - 1n, scale: 2 },
    ],
    ["sum", string, ["1.5", "2x"], real, 3.5],
    ["sum", letters, [1, 3], real, 4],
    ["sum", types.duration, [{ microseconds: 61e6, fsp: 0 }], real, 101],
    ["min", caseless, ["B", null, "a", "A"], caseless, "a"],
    ["max", unsigned, [1, 2n ** 64n - 1n], unsigned, 2n ** 64n - 1n],
    ["max", letters, [2, 1, 3], letters, 1],
    ["first", int, [null, 1], int, null],
    ["bitAnd", int, [null], unsigned, 2n ** 64n - 1n],
    ["bitAnd", int, [-1, 6, 3], unsigned, 2],
    ["bitOr", int, [1, -2], unsigned, 2n ** 64n - 1n],
    ["bitXor", int, [2 ** 40, 5, 1], unsigned, 2 ** 40 + 4],
  ];
  for (const [name, type, values, resultType, expected] of cases) {
    const stage = grouped([call(name, resultType, columnExpr(0, type))]);
    assert.deepEqual(run([type], single(values), [stage], [resultType]), [[expected]], name);
  }
  const average = grouped([call("avg", real, columnExpr(0, real))]);
  assert.deepEqual(run([real], single([1, null, 2]), [average], [int, real]), [[2, 3]]);
  assert.deepEqual(run([int], [], [grouped([countAll])]), []);
});

test("rows are grouped as by TiDB's hash aggregation", () => {
  const counts = (columns: FieldType[], rows: Row[]) => {
    const keys = columns.map((type, offset) => columnExpr(offset, type));
    return run(columns, rows, [grouped([countAll], keys)], [int]).flat();
  };
  assert.deepEqual(counts([caseless], single(["a", null, "A ", "", null])), [2, 2, 1]);
  assert.deepEqual(counts([string], single(["a", "A", "a "])), [2, 1]);
  assert.deepEqual(counts([types.binary], single(["a", "a "])), [1, 1]);
  assert.deepEqual(
    counts(
      [decimal],
      single([
        { units: 10, scale: 1 },
        { units: 1, scale: 0 },
        { units: 10, scale: 1 },
      ]),
    ),
    [2, 1],
  );
  assert.deepEqual(counts([types.json], single(["3", "3.0", '"3"'].map(parseJson))), [2, 1]);
  const pairs = [
    ["ab", "c"],
    ["a", "bc"],
    [null, ""],
    ["", null],
    ["null", ""],
    ["ab", "c"],
  ];
  assert.deepEqual(counts([string, string], pairs), [2, 1, 1, 1, 1]);
});

test("an aggregate of a TIMESTAMP is sent in UTC, even if it is declared as a DATETIME", () => {
  const stamp = fieldType("timestamp");
  const noon = makeTime(2024, 1, 2, 12, 0, 0, 0, mysqlTypes.timestamp, 0);
  for (const name of ["min", "max", "first"] as const) {
    const stage = grouped([call(name, fieldType("datetime"), columnExpr(0, stamp))]);
    const request = dagRequest([scanOf([stamp]), stage], 1, { timeZoneOffset: 28_800n });
    const { chunks } = execute(request, pairsOf([stamp], [[noon]]));
    assert.deepEqual(rowsOf(chunks, [stamp]), [[noon]], name);
  }
});

test("choices of JSON keep groups apart that only the connection's collation would join", () => {
  const text = callExpr("CastJsonAsString", caseless, columnExpr(0, types.json));
  const rows = single(['"a"', '"A"', '"a"'].map(parseJson));
  const counts = (key: Expr) => run([types.json], rows, [grouped([countAll], [key])], [int]).flat();
  assert.deepEqual(counts(callExpr("IfNullString", caseless, text, stringExpr("0"))), [2, 1]);
  assert.deepEqual(
    counts(callExpr("IfString", caseless, intExpr(0), stringExpr("0"), text)),
    [2, 1],
  );
  assert.deepEqual(counts(callExpr("CoalesceString", caseless, text, stringExpr("0"))), [2, 1]);
  assert.deepEqual(counts(text), [3]);
});

test("stream aggregation emits a group when the next one starts", () => {
  const aggregation = { aggFunc: [countAll], groupBy: [columnExpr(0, int)] };
  const request = dagRequest([scanOf([int]), executor("streamAggregation", { aggregation })], 2);
  const execution = createExecution(request, testContext().host, { rows: 2, bytes: 999 });
  const answers = pairsOf([int], single([null, 7, 7, 8])).map((pair) => execution.push(...pair));
  assert.deepEqual(answers, [true, true, true, false]);
  assert.deepEqual(rowsOf(execution.finish().chunks, [int, int]).flat(), [1, null, 2, 7, 1, 8]);
});

test("the sorted runs of a top N end a page only by their bytes", () => {
  const topN = { orderBy: [{ expr: columnExpr(0, int), desc: false }], limit: 1n };
  const partitionBy = topN.orderBy;
  const stages = [scanOf([int]), executor("topN", { topN: { ...topN, partitionBy } })];
  const takesAll = (bytes: number): boolean => {
    const execution = createExecution(dagRequest(stages, 1), testContext().host, {
      rows: 1,
      bytes,
    });
    return pairsOf([int], single([1, 2, 3])).every((pair) => execution.push(...pair));
  };
  assert.deepEqual([takesAll(999), takesAll(1)], [true, false]);
});

test("hash aggregation passes on partial groups when it holds too much", () => {
  const text = "x".repeat(heldBytesMax / 2);
  const rows = [
    [1, text],
    [2, text],
    [1, ""],
    [1, ""],
  ];
  const stage = grouped(
    [countAll, call("max", string, columnExpr(1, string))],
    [columnExpr(0, int)],
  );
  assert.deepEqual(run([int, string], rows, [stage], [int]).flat(), [1, 1, 2]);
});

function liveHeapBytes(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  return getHeapStatistics().used_heap_size;
}

test("a substring that a stage holds does not keep its source alive", () => {
  const id = columnExpr(0, int);
  const prefix = callExpr("Substring3Args", string, columnExpr(1, string), intExpr(1), intExpr(20));
  const projected = executor("projection", { projection: { exprs: [prefix] } });
  const extremes = (["min", "max", "first"] as const).map((name) => call(name, string, prefix));
  const plans = [
    [grouped([countAll], [prefix])],
    [grouped([countAll], [prefix, id])],
    [grouped(extremes, [id])],
    [projected, top(100n, columnExpr(0, string))],
  ];
  const pairs = Array.from({ length: 100 }, (_, n) =>
    pairsOf([int, string], [[n, `${n}`.padEnd(100_000, "x")]]),
  ).flat();
  const before = liveHeapBytes();
  const executions = plans.map((stages) => {
    const request = dagRequest([scanOf([int, string]), ...stages], 1);
    const execution = createExecution(request, testContext().host);
    for (const [key, value] of pairs) execution.push(key, value);
    return execution;
  });
  const held = liveHeapBytes() - before;
  assert.ok(held < 5_000_000, `the stages hold ${held} bytes`);
  const counts = executions.map((execution, index) => {
    return rowsOf(execution.finish().chunks, [index < 2 ? int : string]).length;
  });
  assert.deepEqual(counts, [pairs.length, pairs.length, pairs.length, pairs.length]);
});

test("a part of a JSON document that a stage holds has a buffer of its own", () => {
  const part = decodeJson(Buffer.concat([hex("0c 01 61"), Buffer.alloc(100_000)]), 0);
  assert.deepEqual(detached(part), part);
  assert.equal(detached(part).bytes.buffer.byteLength, 2);
});

test("a result keeps the sign of a double that is -0", () => {
  const negated = callExpr("UnaryMinusReal", real, columnExpr(0, real));
  const { chunks } = execute(
    dagRequest([scanOf([real]), grouped([call("max", real, negated)])], 1),
    pairsOf([real], [[0]]),
  );
  assert.deepEqual(Buffer.concat(chunks), hex("05 7fffffffffffffff"));
});

test("a result counts the rows of each range and executor, and carries the warnings", () => {
  const fields = { collectRangeCounts: true, collectExecutionSummaries: true };
  const stages = [scanOf([string]), where(columnExpr(0, string)), grouped([countAll])];
  const execution = createExecution(dagRequest(stages, 1, fields), testContext().host);
  for (const values of [["1", "x"], [], ["2"]]) {
    for (const [key, value] of pairsOf([string], single(values))) execution.push(key, value);
    execution.endRange();
  }
  const { outputCounts, executionSummaries, warnings } = execution.finish();
  assert.deepEqual(outputCounts, [2, 0, 1]);
  assert.deepEqual(
    executionSummaries.map((summary) => summary.numProducedRows),
    [3, 2, 1],
  );
  assert.deepEqual(
    warnings.map(({ code }) => code),
    [1292],
  );
});

test("a request that cannot be run exactly is refused", () => {
  const scan = scanOf([int]);
  const column = columnExpr(0, int);
  const cases: readonly (readonly [DagRequest, RegExp])[] = [
    [dagRequest([], 0), /scan is missing/],
    [dagRequest([limited(1n)], 0), /does not start with a scan/],
    [dagRequest([scan, { ...scan, tp: 7 }], 1), /executor of type 7/],
    [dagRequest([scan, executor("topN", {})], 1), /top N is missing/],
    [dagRequest([scan], 2), /column 1 of 1/],
    [dagRequest([scan, where(columnExpr(4, int))], 1), /column 4/],
    [dagRequest([scan, grouped([{ ...countAll, hasDistinct: true }])], 1), /DISTINCT/],
    [dagRequest([scan, grouped([call("sum", int, column)])], 1), /a sum cannot have type 8/],
    [dagRequest([scan, grouped([{ ...call("sum", int, column), tp: 3007 }])], 1), /function 3007/],
    [dagRequest([scan, grouped([{ ...column, tp: exprTypes.null }])], 1), /lacks an argument/],
    [dagRequest([scan, ...Array(executorsMax).fill(limited(1n))], 1), /more than 64 executors/],
    [
      dagRequest([scan], 1, { flags: 2n ** 40n + 2n ** 13n + 1n }),
      /flags 0x10000002000 are unknown/,
    ],
    [dagRequest([scanOf([{ ...int, tp: 100 }])], 1), /MySQL type 100 is unknown/],
    [dagRequest([scan, where(columnExpr(0, { ...int, flag: 2 ** 31 + 1 }))], 1), /0x80000000 of a/],
    [dagRequest([tableScan([columnInfo(-4, int)])], 1), /does not implement the column -4$/],
    [dagRequest([indexScan([columnInfo(-5, int)])], 1), /-5 \(_tidb_commit_ts\) outside a table/],
  ];
  for (const [request, message] of cases)
    assert.throws(() => execute(request, []), { name: "SqlError", message });
});

test("a request may have every flag that TiDB defines", () => {
  const request = dagRequest([scanOf([int])], 1, { flags: 2n ** 13n - 1n });
  assert.deepEqual(rowsOf(execute(request, pairsOf([int], [[7]])).chunks, [int]), [[7]]);
});

test("a negative double that is cast to UNSIGNED wraps around, except in INSERT and LOAD DATA", () => {
  const cast = callExpr("CastRealAsInt", unsigned, columnExpr(0, real));
  const stages = [scanOf([real]), executor("projection", { projection: { exprs: [cast] } })];
  const valueWith = (flags: number) => {
    const request = dagRequest(stages, 1, {
      flags: BigInt(flags | statementFlags.truncateAsWarning),
    });
    return rowsOf(execute(request, pairsOf([real], [[-2]])).chunks, [unsigned])[0]?.[0];
  };
  const { inInsert, inLoadData, inUpdateOrDelete } = statementFlags;
  const wrapped = 2n ** 64n - 2n;
  assert.deepEqual([0, inUpdateOrDelete, inInsert, inLoadData].map(valueWith), [
    wrapped,
    wrapped,
    0,
    0,
  ]);
});
