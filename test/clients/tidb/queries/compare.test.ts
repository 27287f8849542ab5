import assert from "node:assert/strict";
import { test } from "node:test";
import { isError, type Row, type Session, type SqlError } from "../sql.ts";
import { agree } from "./answer.ts";
import { compare, type Verdict } from "./compare.ts";
import { type Query, streamedSql, ungroupedSql, valuesOf } from "./query.ts";
import { tables } from "./tables.ts";

type Outcome = readonly Row[] | SqlError;

const error = (code: number, message: string): SqlError => ({ code, state: "HY000", message });
const overflow = error(1690, "BIGINT value is out of range in '(1 + 2)'");
const badJson = error(3140, "Invalid JSON text: The document is empty");
const truncated = error(1265, "Data truncated");

const [table = assert.fail("there is no table")] = tables;
const query: Query = {
  table,
  settings: "set sql_mode = default",
  ...valuesOf({ sql: "abs(d65)", template: "abs(decimal)", operands: [] }, 3, 4),
};

/** Stands in for a TiDB that pushes every aggregate down. */
function sessionOf(respond: (sql: string) => Outcome): Session {
  return {
    rows: async () => [],
    value: async () => null,
    close: async () => {},
    async attempt(sql) {
      const rows = sql.includes("explain ") ? [["HashAgg", "", "cop[tikv]"]] : respond(sql);
      return isError(rows) ? rows : [{ columns: [], rows, affectedRows: 0, info: "" }];
    },
  };
}

async function judge(
  store: Outcome,
  tidb: (sql: string) => Outcome,
): Promise<Verdict | "mismatch"> {
  const tested = sessionOf((sql) => (sql.includes("agg_to_cop") ? store : tidb(sql)));
  const verdict = await compare(query, { tested, unistore: sessionOf(tidb) });
  return typeof verdict === "string" ? verdict : "mismatch";
}

test("a query that fails both ways is a mismatch unless the errors are of one kind", async () => {
  const named = error(1690, "BIGINT value is out of range in '(t.a + t.b)'");
  assert.equal(await judge(overflow, () => named), "both fail");
  assert.equal(await judge(overflow, () => badJson), "mismatch");
  assert.equal(await judge(overflow, () => []), "mismatch");
  assert.equal(await judge([], () => overflow), "mismatch");
});

test("errors with the general code agree only if they differ in nothing but values", () => {
  const dimensions = error(1105, "vectors have different dimensions: 3 and 2");
  assert.ok(agree(dimensions, error(1105, "vectors have different dimensions: 1 and 3")));
  assert.ok(agree(badJson, error(1105, "Invalid JSON text: The document root must not be")));
  const tooLong = error(
    1105,
    "cannot read '1844674407370955161620' as part of a time: value out of range",
  );
  assert.ok(agree(tooLong, error(1105, 'strconv.Atoi: parsing "1844": value out of range')));
  assert.ok(!agree(tooLong, error(1105, 'strconv.Atoi: parsing "a": invalid syntax')));
  assert.ok(!agree(dimensions, error(1105, "cannot decode a row")));
  assert.ok(!agree(overflow, error(1105, "runtime error: index out of range [1] with length 1")));
});

test("another kind of error is excused only if TiDB has it in a row of the query", async () => {
  const overflowsIn = (n: number) => (sql: string) =>
    sql.endsWith(`between ${n} and ${n}`) ? overflow : badJson;
  assert.equal(await judge(overflow, overflowsIn(4)), "TiDB meets another error first");
  assert.equal(await judge(overflow, overflowsIn(5)), "mismatch");
});

test("MAX is an excuse only if TiDB reports its error and the store's values are right", async () => {
  const right = [
    ["3", "0"],
    ["4", "1.5"],
  ];
  const shifted = [["3", "1.5"]];
  const streaming = (streamed: Outcome) => (sql: string) => {
    if (sql.endsWith(streamedSql(query))) return streamed;
    return sql.endsWith(ungroupedSql(query)) ? right : shifted;
  };
  assert.equal(await judge(right, streaming(truncated)), "TiDB's MAX cannot round a decimal");
  assert.equal(await judge(right, streaming(shifted)), "mismatch");
  assert.equal(await judge(right, streaming(overflow)), "mismatch");
  assert.equal(await judge([["4", "1.5"]], streaming(truncated)), "mismatch");
});

test("an answer of TiDB that varies from run to run does not excuse the store's", async () => {
  let runs = 0;
  assert.equal(await judge([["3", "-1"]], () => [["3", `${runs++}`]]), "mismatch");
});
