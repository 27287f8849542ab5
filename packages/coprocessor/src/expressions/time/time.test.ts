import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SqlError, type Statement, statementFlags } from "../../context.ts";
import {
  callExpr,
  columnExpr,
  fieldType,
  stringExpr,
  testContext,
  types,
} from "../../testing/expressions.ts";
import { formatDecimal, parseDecimal } from "../../types/decimal.ts";
import { formatDuration, makeDuration, microsecondsOf } from "../../types/duration.ts";
import { evalTypeOf, type FieldType } from "../../types/field-type.ts";
import { intFromDigits } from "../../types/int.ts";
import { formatTime, makeTime } from "../../types/time.ts";
import { decodeUtf8, encodeUtf8 } from "../../types/utf8.ts";
import type { Decimal, Duration, Time, Value } from "../../types/value.ts";
import { compileExpression, type Expr } from "../compile.ts";

const namedTypes: Readonly<Record<string, FieldType>> = {
  ...types,
  date: fieldType("date"),
  datetime: fieldType("datetime"),
  timestamp: fieldType("timestamp"),
  time: fieldType("duration"),
  year: fieldType("year"),
};

/** Reads a type such as `datetime(3)`, `string(12)` or `decimal(8,1)`. */
function typeOf(text: string): FieldType {
  const [name = "", first = "-1", second] = text.match(/\w+/g) ?? [];
  const type = namedTypes[name];
  assert.ok(type, text);
  if (name.includes("time")) return { ...type, decimal: Math.max(Number(first), 0) };
  return { ...type, flen: Number(first), decimal: Number(second ?? -1) };
}

function read(text: string, type: FieldType): Value {
  const [whole = "", fraction = ""] = text.split(".");
  const [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0] = (whole.match(/\d+/g) ?? []).map(Number);
  const microsecond = Number(fraction.padEnd(6, "0"));
  switch (evalTypeOf(type)) {
    case "int":
      return intFromDigits(text);
    case "real":
      return Number(text);
    case "decimal":
      return parseDecimal(text).value;
    case "time":
      return makeTime(a, b, c, d, e, f, microsecond, type.tp, type.decimal);
    case "duration": {
      const size = microsecondsOf({ hour: a, minute: b, second: c, microsecond });
      return makeDuration(text.startsWith("-") ? -size : size, type.decimal);
    }
    default:
      return encodeUtf8(text);
  }
}

function show(value: Value, type: FieldType): string {
  if (value === null) return "NULL";
  const kind = evalTypeOf(type);
  if (kind === "time") return `'${formatTime(value as Time)}'`;
  if (kind === "duration") return `'${formatDuration(value as Duration)}'`;
  return `'${kind === "decimal" ? formatDecimal(value as Decimal) : decodeUtf8(String(value))}'`;
}

/** Checks a line of the form `signature | arguments | result | codes of the warnings`. */
function check(line: string, statement: Partial<Statement> = {}): void {
  const [signature = "", argumentList = "", result = ""] = line.split(" | ");
  const columns: FieldType[] = [];
  const row: Value[] = [];
  const children = argumentList
    .split(" ; ")
    .filter(Boolean)
    .map((argument) => {
      const [, name, text] = /^(\S+) '(.*)'$/.exec(argument) ?? [];
      if (name === undefined || text === undefined) return stringExpr(argument);
      row.push(read(text, typeOf(name)));
      return columnExpr(columns.push(typeOf(name)) - 1, typeOf(name));
    });
  const [typeName = ""] = result.split(" ");
  const type = typeOf(typeName);
  const context = testContext(statement);
  let outcome: string;
  try {
    const expression = compileExpression(callExpr(signature, type, ...children), columns, context);
    outcome = show(expression.as(evalTypeOf(type))(row), type);
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    outcome = `error ${error.code}`;
  }
  const codes = context.warnings.map(({ code }) => code).join(" ");
  assert.equal(
    [signature, argumentList, `${typeName} ${outcome}`, ...(codes ? [codes] : [])].join(" | "),
    line,
  );
}

test("casts and date functions give the results that were recorded from TiDB", () => {
  const text = readFileSync(
    join(import.meta.dirname, "../../../src/expressions/time/testdata", "recorded.txt"),
    "utf8",
  );
  const lines = text.split("\n").filter((line) => /^\w/.test(line));
  assert.ok(lines.length > 300);
  for (const line of lines) check(line, { timeZoneName: "America/New_York" });
});

test("the current date and time are those of the statement's zone", () => {
  const zone = { timeZoneName: "Pacific/Kiritimati" };
  check("SysDateWithoutFsp |  | datetime '2024-06-16 02:00:00'", zone);
  check("SysDateWithFsp | int '3' | datetime(3) '2024-06-16 02:00:00.000'", zone);
  check("CastDurationAsTime | time(1) '-00:00:20.4' | datetime '2024-06-15 23:59:39'", zone);
  check("CastDurationAsTime | time '49:00:00' | date '2024-06-18'", zone);
  check("CastDurationAsInt | time '49:00:00' | year '2024'", zone);
  check(
    "SubDateDurationIntDatetime | time '01:02:03' ; int '4' ; MONTH | datetime '2024-02-16 01:02:03'",
    zone,
  );
});

test("a TIME cast to DATE keeps its time of day, and is rounded to a DATETIME only row by row", () => {
  const time = typeOf("time(1)");
  const shown = (expr: Expr): string =>
    show(
      compileExpression(expr, [time], testContext()).as("time")([read("01:02:03.5", time)]),
      types.time,
    );
  const cast = (type: string): Expr =>
    callExpr("CastDurationAsTime", typeOf(type), columnExpr(0, time));
  const widened = (expr: Expr): Expr => callExpr("CastTimeAsTime", typeOf("datetime(2)"), expr);
  assert.equal(shown(cast("date")), "'2024-06-15'");
  assert.equal(shown(widened(cast("date"))), "'2024-06-15 01:02:03.50'");
  assert.equal(shown(cast("datetime")), "'2024-06-15 01:02:03'");
  assert.equal(shown(widened(cast("datetime"))), "'2024-06-15 01:02:03.50'");
  const rowByRow = callExpr("JsonValidStringSig", types.int, stringExpr("1"));
  assert.equal(
    shown(callExpr("IfTime", types.time, rowByRow, cast("datetime"), cast("datetime"))),
    "'2024-06-15 01:02:04'",
  );
});

test("COALESCE gives a DATE no fractional digits", () => {
  const date = typeOf("date");
  const first = callExpr("CoalesceTime", typeOf("datetime(3)"), columnExpr(0, date));
  const cast = compileExpression(
    callExpr("CastTimeAsTime", typeOf("datetime(6)"), first),
    [date],
    testContext(),
  );
  assert.equal(
    show(cast.as("time")([read("0000-00-00", date)]), types.time),
    "'0000-00-00 00:00:00'",
  );
});

test("digits are a TIME that is too large as long as they fit in 64 bits", () => {
  check("CastStringAsDuration | string '9223372036854775807' | time '838:59:59' | 1292");
  check("CastStringAsDuration | string '9223372036854775807:00' | time '838:59:59' | 1292");
  check("CastStringAsDuration | string '9223372036854775808' | time NULL | 1292");
});

test("adding months keeps the day within the month", () => {
  check("AddDateDatetimeInt | date '2024-01-31' ; int '1' ; MONTH | date '2024-02-29'");
  check("SubDateDatetimeInt | date '2024-02-29' ; int '1' ; YEAR | date '2023-02-28'");
  check(
    "AddDateDatetimeReal | date '2024-01-31' ; real '0.5' ; QUARTER | date '2024-04-30' | 1292",
  );
  check("AddDateDatetimeInt | date '9999-12-31' ; int '1' ; DAY | date NULL | 1441");
});

test("the SQL mode and the statement's flags decide which dates are accepted", () => {
  check("CastStringAsTime | string '0000-00-00' | date '0000-00-00'");
  check("CastStringAsTime | string '0000-00-00' | date NULL | 1292", { sqlMode: 1n << 24n });
  check("Date | datetime '0000-00-00' | date NULL | 1292", { sqlMode: 1n << 24n });
  check("CastStringAsTime | string '2023-02-30' | date NULL | 1292");
  check("CastStringAsTime | string '2023-02-30' | date '2023-02-30'", { sqlMode: 1n << 32n });
  check("CastStringAsTime | string '2023-00-01' | date '2023-00-01'");
  check("CastStringAsTime | string '2023-00-01' | date error 1292", { flags: 0 });
  check("CastIntAsDuration | int '8390000' | time error 1690", { flags: 0 });
});

test("the flags of a write in the default mode show that it refuses zero dates", () => {
  const { inInsert, inUpdateOrDelete, ignoreZeroInDate } = statementFlags;
  for (const flags of [inInsert, inUpdateOrDelete]) {
    check("CastStringAsTime | string '0000-00-00' | date error 1292", { flags });
    check("Date | datetime '0000-00-00' | date error 1292", { flags });
    check("Date | datetime '0000-00-00' | date '0000-00-00'", { flags: flags | ignoreZeroInDate });
  }
});

test("a TIMESTAMP must be in range and must exist in the zone", () => {
  const zone = { timeZoneName: "America/New_York" };
  check("CastStringAsTime | string '2021-03-14 02:30:00' | timestamp NULL | 1292", zone);
  check("CastStringAsTime | string '2038-01-18 22:14:07' | timestamp '2038-01-18 22:14:07'", zone);
  check("CastStringAsTime | string '2038-01-18 22:14:08' | timestamp NULL | 1292", zone);
  check("CastStringAsTime | string '2021-03-14 01:59:59.5' | datetime '2021-03-14 03:00:00'", zone);
});

test("bad arguments are errors", () => {
  check("PeriodAdd | int '202413' ; int '1' | int error 1210");
  check("AddDateDatetimeInt | date '2024-01-31' ; int '1' ; FORTNIGHT | date error 1105");
  check("CastStringAsTime | string '2024-01-31' | date error 1298", {
    timeZoneName: "Mars/Olympus",
  });
});

test("very long inputs are rejected like short ones", () => {
  const long = 200_000;
  check(`CastStringAsTime | string '${"1".repeat(long)}' | date NULL | 1292`);
  check(`CastStringAsDuration | string '1${" ".repeat(long)}x' | time NULL | 1292`);
  check(
    `AddDateDatetimeString | date '2024-01-31' ; string '${"9".repeat(long)}' ; DAY | date NULL | 1292 1441`,
  );
});
