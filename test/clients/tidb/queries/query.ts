// Random queries, each of which has one right answer, in a form that TiDB pushes down and a form
// that it evaluates itself.

import type { Random } from "@sampan/env";
import { type Expression, randomCall, randomExpression } from "./expressions.ts";
import {
  columns,
  columnsIn,
  indexedColumns,
  pick,
  rowCount,
  type Table,
  tables,
} from "./tables.ts";

export interface Query {
  /** Names the form of the query in reports. */
  readonly shape: string;
  readonly table: Table;
  /** A SET statement that runs first. */
  readonly settings: string;
  readonly select: string;
  /** An optimizer hint for the side that pushes down. */
  readonly hint?: string;
  readonly index?: string;
  /** The query counts only if the plan gives the store an operator with this in its name. */
  readonly operator: "Selection" | "Agg" | "TopN" | "Limit" | "Index";
  /** What follows the table. */
  readonly clauses: string;
  /** The first and the last row, in a query that `valuesOf` made. */
  readonly range?: readonly [first: number, last: number];
  readonly isOrdered?: boolean;
  readonly expressions: readonly Expression[];
}

type Body = Omit<Query, "table" | "settings">;

const timeZones = ["+00:00", "+05:45", "-08:00", "America/New_York", "Asia/Shanghai"];
const sqlModes = ["default", "default", "''", "'NO_UNSIGNED_SUBTRACTION,ALLOW_INVALID_DATES'"];
const shapes = [
  values,
  values,
  values,
  values,
  values,
  filter,
  filter,
  aggregate,
  topN,
  limit,
  indexScan,
];

export function randomQuery(random: Random): Query {
  const table = pick(random, tables);
  const settings = [
    `set time_zone = '${pick(random, timeZones)}'`,
    `sql_mode = ${pick(random, sqlModes)}`,
    `div_precision_increment = ${pick(random, [4, 4, 0, 9])}`,
    `tidb_enable_chunk_rpc = ${Number(random.int(4) > 0)}`,
    `tidb_min_paging_size = ${pick(random, [128, 5])}`,
  ].join(", ");
  return { table, settings, ...pick(random, shapes)(random, table) };
}

export function pushedSql({ select, hint, table, index = "", clauses }: Query): string {
  const hints = hint === undefined ? "" : `/*+ ${hint} */ `;
  return `select ${hints}${select} from ${table.name} use index (${index}) ${clauses}`;
}

/** TiDB moves nothing below a LIMIT, so the store only scans. */
function scanOf({ select, table, clauses }: Query): string {
  const names = columnsIn(`${select} ${clauses}`).map(({ name }) => name);
  const fields = ["id", "n", ...names].join(", ");
  return `(select ${fields} from ${table.name} use index () limit 1000000) t`;
}

export function unpushedSql(query: Query): string {
  const { select, clauses } = query;
  return `select /*+ set_var(tidb_enable_paging = off) */ ${select} from ${scanOf(query)} ${clauses}`;
}

/** Has TiDB evaluate the query itself, with a stream aggregation. */
export function streamedSql(query: Query): string {
  return `select /*+ stream_agg() */ ${query.select} from ${scanOf(query)} ${query.clauses}`;
}

/** TiDB pushes few projections down, so an aggregate over groups of one row carries the value. */
export function valuesOf(expression: Expression, first: number, last: number): Body {
  return {
    shape: "values",
    operator: "Agg",
    select: `n, max(${expression.sql}) x`,
    hint: "agg_to_cop() hash_agg()",
    clauses: `where n between ${first} and ${last} group by n`,
    range: [first, last],
    expressions: [expression],
  };
}

/** Selects the values of a query that `valuesOf` made, without its aggregate. */
export function ungroupedSql(query: Query): string {
  const where = query.clauses.replace(/ group by n$/, "");
  return `select n, ${query.expressions[0]?.sql} from ${scanOf(query)} ${where}`;
}

const call = (random: Random): Expression => randomCall(random, pick(random, [1, 1, 2, 2, 3]));

/** One overflow fails the whole query, so some queries read only a few rows. */
function values(random: Random): Body {
  if (random.int(3) > 0) return valuesOf(call(random), 0, rowCount);
  const first = random.int(rowCount);
  return valuesOf(call(random), first, first + 4);
}

function filter(random: Random): Body {
  const condition = call(random);
  const { name } = pick(random, columns);
  const projected = random.int(4) === 0 ? `json_extract(j1, '$.a') x` : `id, ${name}`;
  return {
    shape: "filter",
    operator: "Selection",
    select: `n, ${projected}`,
    clauses: `where ${condition.sql}`,
    expressions: [condition],
  };
}

/** Avoids what depends on the order of rows: sums of reals, and which of two equal values is shown. */
function aggregate(random: Random): Body {
  const key = randomExpression(random, pick(random, indexedColumns).kind, random.int(2));
  const number = randomExpression(random, pick(random, ["int", "decimal"] as const), 0);
  const { name, kind } = pick(random, indexedColumns);
  const extreme = `${pick(random, ["min", "max"])}(${name})`;
  const comparable = { text: `hex(weight_string(${extreme}))`, real: `${extreme} + 0` };
  const result = pick(random, [
    `count(${name})`,
    `count(distinct ${name})`,
    `${pick(random, ["sum", "avg", "bit_and", "bit_or", "bit_xor"])}(${number.sql})`,
    `${pick(random, ["sum", "avg"])}(cast(i32 as double))`,
    kind === "text" || kind === "real" ? comparable[kind] : extreme,
  ]);
  // A number after GROUP BY would be a position.
  const isGrouped = random.int(4) > 0 && !/^-?\d/.test(key.sql);
  return {
    shape: `aggregate ${result.replace(/\(.*/, "")}`,
    operator: "Agg",
    select: `min(n), count(*), ${result} x`,
    hint: `agg_to_cop() ${isGrouped ? "hash_agg()" : pick(random, ["hash_agg()", "stream_agg()"])}`,
    clauses: isGrouped ? `group by ${key.sql}` : "",
    expressions: [key, number],
  };
}

function topN(random: Random): Body {
  const column = { sql: pick(random, columns).name, template: "", operands: [] };
  const key = random.int(2) === 0 ? call(random) : column;
  return {
    shape: "top N",
    operator: "TopN",
    select: "n",
    hint: "limit_to_cop()",
    clauses: `order by ${key.sql} ${pick(random, ["asc", "desc"])}, n limit ${1 + random.int(20)}`,
    isOrdered: true,
    expressions: [key],
  };
}

function limit(random: Random, table: Table): Body {
  const bound = `id ${pick(random, ["<", ">=", "<>"])} ${table.id[1](random.int(rowCount))}`;
  const order = `order by id ${pick(random, ["asc", "desc"])}`;
  return {
    shape: "limit",
    operator: "Limit",
    select: `id, n, ${pick(random, columns).name}`,
    hint: "limit_to_cop()",
    clauses: `where ${bound} ${order} limit ${random.int(4)}, ${1 + random.int(20)}`,
    isOrdered: true,
    expressions: [],
  };
}

function indexScan(random: Random, { addedLater = [] }: Table): Body {
  const { name, values } = pick(
    random,
    indexedColumns.filter((each) => !addedLater.includes(each.name)),
  );
  const comparison = `${name} ${pick(random, ["=", "<", ">=", "<>"])} ${pick(random, values)}`;
  const where = `where ${pick(random, [comparison, comparison, `${name} is null`, "n % 3 > 0"])}`;
  const common = { index: name, operator: "Index", expressions: [] } as const;
  if (random.int(4) === 0) {
    const hint = "agg_to_cop() stream_agg()";
    const clauses = `${where} group by ${name}`;
    return { ...common, shape: `index groups ${name}`, select: "min(n), count(*)", hint, clauses };
  }
  const direction = pick(random, ["asc", "desc"]);
  return {
    ...common,
    shape: `index scan ${name}`,
    select: `n, id, ${random.int(3) > 0 ? name : pick(random, columns).name}`,
    clauses: `${where} order by ${name} ${direction}, n ${direction} limit 30`,
    isOrdered: true,
  };
}
