// Runs one query with and without pushdown, and reduces a difference to its smallest expression.

import { errorText, isError, type Session, type SqlError } from "../sql.ts";
import { type Answer, agree } from "./answer.ts";
import type { Excuse } from "./ceilings.ts";
import type { Expression } from "./expressions.ts";
import {
  pushedSql,
  type Query,
  streamedSql,
  ungroupedSql,
  unpushedSql,
  valuesOf,
} from "./query.ts";
import { columnsIn, rowCount } from "./tables.ts";

/** The answers to a query with and without pushdown. */
export interface Comparison {
  readonly query: Query;
  readonly pushed: Answer;
  readonly unpushed: Answer;
}

/** `not pushed` means that TiDB rejects the query, or keeps the work that it is meant to test. */
export type Verdict = "same" | "not pushed" | Excuse;

export interface Sessions {
  readonly tested: Session;
  /** TiDB on unistore, with the same tables. */
  readonly unistore: Session;
}

const truncatedCode = 1265;
/** An exception or a missing function in the store is a fault even if TiDB fails the query too. */
const storeFault = /other error|malformed|does not implement/;

export interface Observer {
  /** Is given the arguments of the store's operators, as EXPLAIN shows them. */
  onPushed?(plan: string): void;
  /** Is given the answers to each query that is pushed down. */
  onAnswered?(comparison: Comparison): void;
  /** Is given the differences that are no failure, but that a user would still see. */
  onSetAside?(difference: Comparison, verdict: Verdict): void;
}

export async function compare(
  query: Query,
  { tested, unistore }: Sessions,
  observer: Observer = {},
): Promise<Verdict | Comparison> {
  const operators = await storeOperators(tested, query, pushedSql(query));
  if (!operators.some(({ name }) => name.includes(query.operator))) return "not pushed";
  observer.onPushed?.(operators.map(({ info }) => info).join(" "));
  // The other TiDB scans more cheaply, and its answer owes nothing to the store.
  const [pushed, independent] = await Promise.all([
    answer(tested, pushedSql(query), query),
    answer(unistore, `${query.settings}; ${unpushedSql(query)}`, query),
  ]);
  const ask = (session: Session, sql: string) =>
    answer(session, `${query.settings}; ${sql}`, query);
  const unpushed = agree(pushed, independent) ? independent : await ask(tested, unpushedSql(query));
  const mismatch = { query, pushed, unpushed };
  observer.onAnswered?.(mismatch);
  const setAside = (verdict: Verdict): Verdict => {
    observer.onSetAside?.(mismatch, verdict);
    return verdict;
  };
  if (isError(pushed) && storeFault.test(errorText(pushed))) return mismatch;
  if (agree(pushed, unpushed)) return isError(pushed) ? "both fail" : "same";

  const rowByRow = await ask(
    tested,
    `set tidb_enable_vectorized_expression = off; ${unpushedSql(query)}`,
  );
  await tested.rows("set tidb_enable_vectorized_expression = on");
  if (agree(pushed, rowByRow)) return "as TiDB row by row";
  const onUnistore = await ask(unistore, pushedSql(query));
  if (agree(pushed, onUnistore)) return setAside("as TiDB on unistore");
  // A request does not carry the mode. That is no excuse where unistore gets by without it.
  if (!agree(unpushed, onUnistore)) {
    const inDefaultMode = await ask(tested, `set sql_mode = default; ${unpushedSql(query)}`);
    if (agree(pushed, inDefaultMode)) return "as TiDB in the default sql_mode";
  }
  if (await hasDisputedOperand(query, independent, unistore))
    return setAside("TiDB's evaluators differ on an operand");
  const limitation = await limitationOf(mismatch, independent, { tested, unistore });
  return limitation === null ? mismatch : setAside(limitation);
}

/** `independent` is the answer of TiDB on unistore, without pushdown. */
async function limitationOf(
  { query, pushed, unpushed }: Comparison,
  independent: Answer,
  { tested, unistore }: Sessions,
): Promise<Excuse | null> {
  const positive = await withoutNegativeZeros(query, unistore);
  if (positive !== null) {
    const expected = await answer(unistore, `${query.settings}; ${unpushedSql(positive)}`, query);
    if (agree(pushed, expected)) return "a request has no constant -0";
  }
  const ask = (setting: string, sql: string) =>
    answer(tested, `${query.settings}, ${setting}; ${sql}`, query);
  if (isError(pushed)) {
    if (isError(unpushed) && (await failsOnSomeRow(query, pushed, unistore)))
      return "TiDB meets another error first";
    if (query.operator !== "TopN" || !isInternalFault(pushed, query)) return null;
    // Invalid UTF-8 is NULL to the store. Outside strict mode, TiDB keeps it and panics if it compares
    // two such keys. With a limit, that depends on the order of the rows, so this sorts them all.
    const unlimited = unpushedSql(query).replace(/ limit \d+$/, "");
    const sorted = await answer(unistore, `${query.settings}; ${unlimited}`, query);
    if (!isError(sorted) || errorText(sorted) !== errorText(pushed)) return null;
    const strict = await ask("sql_mode = default", pushedSql(query));
    const expected = await ask("sql_mode = default", unpushedSql(query));
    return "lines" in strict && agree(strict, expected) ? "top N sorted in two sql_modes" : null;
  }
  if (isError(unpushed)) {
    const isOwn = isInternalFault(unpushed, query) && isInternalFault(independent, query);
    return isOwn ? "TiDB fails by its own fault" : null;
  }
  if (await isLostByMax(query, pushed, { tested, unistore }))
    return "TiDB's MAX cannot round a decimal";
  // Only a chunk says of each value whether it is a DATE. Otherwise TiDB goes by the expression's type.
  const midnight = /"(\d{4}-\d\d-\d\d) 00:00:00(?:\.0+)?"/g;
  if (agree(without(midnight, pushed, "$1"), without(midnight, unpushed, "$1"))) {
    const inChunks = await ask("tidb_enable_chunk_rpc = 1", pushedSql(query));
    if (agree(inChunks, unpushed)) return "a DATE has a clock without chunks";
  }
  // The store picks rows without knowing the mode, and TiDB sorts them again with it.
  const [key] = query.expressions;
  if (query.operator === "TopN" && key !== undefined) {
    const keys = { table: query.table, settings: query.settings, ...valuesOf(key, 0, rowCount) };
    const keysOn = (session: Session) =>
      answer(session, `${keys.settings}; ${pushedSql(keys)}`, keys);
    if (!agree(await keysOn(tested), await keysOn(unistore))) return null;
    const lenient = await ask("sql_mode = ''", unpushedSql(query));
    if (!agree(lenient, unpushed) && agree(lenient, await ask("sql_mode = ''", pushedSql(query))))
      return "top N sorted in two sql_modes";
  }
  return null;
}

/**
 * A query can have several errors, and the order of rows and operands decides which one it reports.
 * Returns true if TiDB has this kind of error for some operand in some row that the query reads.
 */
async function failsOnSomeRow(query: Query, error: SqlError, session: Session): Promise<boolean> {
  const [first, last] = query.range ?? [0, rowCount];
  for (const part of query.expressions.flatMap((each) => [each, ...operandsOf(each)])) {
    if (part.template === "") continue;
    for (let n = first; n <= last; n += 1) {
      const sql = ungroupedSql({ ...query, ...valuesOf(part, n, n) });
      if (agree(error, await answer(session, `${query.settings}; ${sql}`, query))) return true;
    }
  }
  return false;
}

/**
 * If MAX cannot round a decimal, TiDB's hash aggregation only logs the error and appends no value
 * (`HashAggFinalWorker.generateResultAndSend`), so groups go missing or get the values of others.
 * Returns true if its stream aggregation reports that error, and the store's values are those that
 * TiDB computes without MAX.
 */
async function isLostByMax(query: Query, pushed: Answer, sessions: Sessions): Promise<boolean> {
  const [expression] = query.expressions;
  if (query.range === undefined || expression === undefined) return false;
  const ask = (side: keyof Sessions, sql: string) =>
    answer(sessions[side], `${query.settings}; ${sql}`, query);
  const cannotRound = (result: Answer) => isError(result) && result.code === truncatedCode;
  if (!cannotRound(await ask("unistore", streamedSql(query)))) return false;
  const plain = await ask("unistore", ungroupedSql(query));
  if (agree(without(/\.0+$/, pushed), without(/\.0+$/, plain))) return true;
  // TiDB's final MAX can shift the store's values too, so each row that it can round is read alone.
  for (let n = query.range[0]; n <= query.range[1]; n += 1) {
    const row = { ...query, ...valuesOf(expression, n, n) };
    const expected = await ask("unistore", streamedSql(row));
    if (cannotRound(expected)) continue;
    if (!agree(await ask("tested", pushedSql(row)), expected)) return false;
  }
  return true;
}

/** TiDB encodes a constant -0 as 0. Returns the query that a store sees, or null if that is the same. */
async function withoutNegativeZeros(query: Query, session: Session): Promise<Query | null> {
  let { select, clauses } = query;
  for (const { sql } of query.expressions.flatMap(operandsOf)) {
    if (columnsIn(sql).length > 0) continue;
    const value = await answer(
      session,
      `${query.settings}; select ${sql}, atan2(${sql}, -1) < 0`,
      query,
    );
    if (!agree(value, { lines: ["-0, 1"] })) continue;
    select = select.replaceAll(sql, "0e0");
    clauses = clauses.replaceAll(sql, "0e0");
  }
  return select === query.select && clauses === query.clauses
    ? null
    : { ...query, select, clauses };
}

/** At every depth, each before its own operands. */
function operandsOf({ operands }: Expression): Expression[] {
  return operands.flatMap((each) => [each, ...operandsOf(each)]);
}

/** A panic, or IN failing to make a hash key of a result with more than 30 digits after the point. */
function isInternalFault(result: Answer, query: Query): boolean {
  if (!isError(result)) return false;
  if (/Bad Number/.test(errorText(result))) return / [*/] .* in \(/s.test(pushedSql(query));
  return /^Error 2013 |runtime error: |Invalid byteSize|should never be called/.test(
    errorText(result),
  );
}

function without(pattern: RegExp, result: Answer, rest = ""): Answer {
  if (isError(result)) return result;
  return { lines: result.lines.map((line) => line.replace(pattern, rest)) };
}

/**
 * After a warning, functions such as CASE evaluate a whole chunk again, row by row. If an operand has
 * other values then, TiDB's answer mixes those of its two evaluators. If it fails only then, so does
 * the query. `unpushed` is the query's answer in this session.
 */
async function hasDisputedOperand(
  query: Query,
  unpushed: Answer,
  session: Session,
): Promise<boolean> {
  for (const operand of query.expressions.flatMap(operandsOf)) {
    if (operand.template === "") continue;
    const values = {
      table: query.table,
      settings: query.settings,
      ...valuesOf(operand, 0, rowCount),
    };
    const ask = (mode: string) =>
      answer(
        session,
        `${query.settings}, tidb_enable_vectorized_expression = ${mode}; ${unpushedSql(values)}`,
        values,
      );
    const rowByRow = await ask("off");
    const inChunks = await ask("on");
    if (isError(inChunks) || agree(rowByRow, inChunks)) continue;
    if ("lines" in rowByRow || (isError(unpushed) && errorText(unpushed) === errorText(rowByRow)))
      return true;
  }
  return false;
}

/** Throws if the form without pushdown has the store do more than scan the table. */
export async function assertUnpushed(query: Query, session: Session): Promise<void> {
  const sql = unpushedSql(query);
  const operators = await storeOperators(session, query, sql);
  const pushed = operators.find(({ name }) => !/TableFullScan|Limit|Projection/.test(name));
  if (pushed !== undefined) throw new Error(`TiDB pushes ${pushed.name} down in: ${sql}`);
}

/** Descends into the first operand whose values differ, and then halves the rows. */
export async function shrink(mismatch: Comparison, sessions: Sessions): Promise<Comparison> {
  const { table, settings, expressions, shape } = mismatch.query;
  const attempt = async (expression: Expression, first: number, last: number) => {
    const verdict = await compare(
      { table, settings, ...valuesOf(expression, first, last) },
      sessions,
    );
    return typeof verdict === "string" ? null : verdict;
  };
  const candidates =
    shape === "values" ? expressions.flatMap((each) => each.operands) : expressions;
  for (const candidate of candidates.filter(({ template }) => template !== "")) {
    const smaller = await attempt(candidate, 0, rowCount);
    if (smaller !== null) return shrink(smaller, sessions);
  }
  const [expression] = expressions;
  if (shape !== "values" || expression === undefined) return mismatch;
  let [first, last] = [0, rowCount - 1];
  while (first < last) {
    const middle = (first + last) >> 1;
    if ((await attempt(expression, first, middle)) === null) first = middle + 1;
    else last = middle;
  }
  return (await attempt(expression, first, last)) ?? mismatch;
}

/** The function or the form of query that a reduced mismatch points to. */
export function culprit({ query }: Comparison): string {
  return (query.shape === "values" && query.expressions[0]?.template) || query.shape;
}

export function summarize({ query, pushed, unpushed }: Comparison): string[] {
  const only = (one: Answer, other: Answer) =>
    isError(one)
      ? errorText(one)
      : difference(one, other).slice(0, 4).join("; ") || "no other rows";
  return [
    `${pushedSql(query)};`,
    `store: ${only(pushed, unpushed).slice(0, 400)}`,
    `TiDB:  ${only(unpushed, pushed).slice(0, 400)}`,
  ];
}

export async function describe(mismatch: Comparison, session: Session): Promise<string> {
  const { query } = mismatch;
  const lines = [`${query.settings};`, ...summarize(mismatch)];
  const [n, last] = query.range ?? [];
  const used = columnsIn(query.select);
  if (n !== undefined && n === last && used.length > 0) {
    await session.rows(query.settings);
    const names = used.map(({ name }) => name).join(", ");
    const [row = []] = await session.rows(
      `select ${names} from ${query.table.name} where n = ${n}`,
    );
    lines.push(
      ...used.map(({ name, type }, index) => `${name} ${type} = ${show(row[index] ?? null)}`),
    );
  }
  return lines.join("\n");
}

/** Also applies the query's settings to the session. */
async function storeOperators(session: Session, { settings }: Query, sql: string) {
  const replies = await session.attempt(`${settings}; explain ${sql}`);
  if (isError(replies)) return [];
  return (replies.at(-1)?.rows ?? [])
    .filter((row) => row[2] === "cop[tikv]")
    .map((row) => ({ name: row[0] ?? "", info: row[4] ?? "" }));
}

export async function answer(session: Session, sql: string, { isOrdered }: Query): Promise<Answer> {
  const replies = await session.attempt(sql);
  if (isError(replies)) return replies;
  const lines = (replies.at(-1)?.rows ?? []).map((row) => row.map(show).join(", "));
  return { lines: isOrdered ? lines : lines.sort() };
}

function show(value: string | null): string {
  if (value === null) return "NULL";
  if (/^[\d.e-]+$/.test(value)) return value;
  const bytes = Buffer.from(value, "latin1");
  const text = bytes.toString();
  return text.includes("\ufffd") ? `x'${bytes.toString("hex")}'` : JSON.stringify(text);
}

/** The lines of `one` that `other` does not have in the same place. */
function difference(one: Answer, other: Answer): readonly string[] {
  if (isError(one)) return [];
  if (isError(other)) return one.lines;
  const missing = one.lines.filter((line) => !other.lines.includes(line));
  return missing.length > 0
    ? missing
    : one.lines.filter((line, index) => line !== other.lines[index]);
}
