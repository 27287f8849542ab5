// Seeded random queries must give the same rows with pushdown as without it. Where a real TiKV runs
// them too, it must not do better than the store.

import assert from "node:assert/strict";
import { pushedDownFunctions } from "@sampan/coprocessor/pushdown";
import { createSimulatedRandom } from "@sampan/env/simulated";
import type { Check } from "../../client.ts";
import { openSession, type Site } from "../servers.ts";
import type { Login, Session } from "../sql.ts";
import { judgeByTikv } from "./beside-tikv.ts";
import { exceededCeilings } from "./ceilings.ts";
import {
  answer,
  assertUnpushed,
  type Comparison,
  compare,
  culprit,
  describe,
  type Sessions,
  shrink,
  summarize,
} from "./compare.ts";
import { checkCornerCases, openCorners } from "./corner-cases.ts";
import { pushedSql, randomQuery } from "./query.ts";
import { createTable, rowCount, type Table, tables } from "./tables.ts";

export interface QueryOptions {
  /** Decides the rows of the tables and, with its number, each query. */
  readonly seed: number;
  readonly first: number;
  readonly count: number;
}

export interface Ports extends Readonly<Record<keyof Sessions, number>> {
  /** The port of a TiDB on a real TiKV, if there is one. */
  readonly tikv: number | null;
}

interface Connections extends Sessions {
  readonly tikv: Session | null;
}

/** Mismatches beyond this number for one function are only counted. */
const examplesMax = 2;
const unpushedCheckEvery = 25;
const concurrency = 32;
const transactionQueries = 50;
const progressEvery = 1_000;
/** TiDB's bookkeeping for each statement costs more than these small queries do. */
const serverSettings = [
  "tidb_enable_stmt_summary = off",
  "tidb_enable_slow_log = off",
  "tidb_enable_collect_execution_info = off",
  "tidb_enable_resource_control = off",
  "tidb_enable_auto_analyze = off",
  "tidb_stats_load_sync_wait = 0",
];

export async function queryChecks(
  ports: Ports,
  options: QueryOptions,
  site: Site,
): Promise<Check[]> {
  const fixture = { seed: options.seed, tables };
  const prepare = async (port: number) => {
    const session = await openTables(port, fixture, site);
    await session.rows(`set ${serverSettings.map((setting) => `global ${setting}`).join(", ")}`);
  };
  await Promise.all([ports.tested, ports.unistore, ports.tikv ?? []].flat().map(prepare));
  const login = { database: databaseOf(options.seed) };
  const openAll = async (): Promise<Connections> => ({
    tested: await openLasting(ports.tested, site, login),
    unistore: await openLasting(ports.unistore, site, login),
    tikv: ports.tikv === null ? null : await openLasting(ports.tikv, site, login),
  });
  const workers = await Promise.all(Array.from({ length: concurrency }, openAll));
  const { tikv } = ports;
  const beside = tikv === null ? "" : ", beside TiKV";
  const checks = [
    { name: "scans the rows that point reads return", run: () => checkScans(workers) },
    {
      name: `answers ${options.count} random queries alike with and without pushdown${beside}`,
      run: () => checkQueries(workers, options),
    },
  ];
  if (tikv === null) return checks;
  const checkCorners = async () =>
    checkCornerCases(await openCorners(ports.tested, site), await openCorners(tikv, site));
  return [...checks, { name: "gives TiKV's rows in the known corner cases", run: checkCorners }];
}

/**
 * TiDB drops the connection if it panics, sometimes after it has sent an error. So the next statement may be
 * the one that notices, and is sent again. A second loss becomes its error, and the run continues.
 */
async function openLasting(port: number, site: Site, login: Login): Promise<Session> {
  let session = await openSession(port, site, login);
  const twice = <T>(send: () => Promise<T>): Promise<T> =>
    send().catch(async () => {
      session = await openSession(port, site, login);
      return await send();
    });
  return {
    rows: (sql) => twice(() => session.rows(sql)),
    value: (sql) => twice(() => session.value(sql)),
    close: () => session.close(),
    attempt: (sql) =>
      twice(() => session.attempt(sql)).catch((error: Error) => ({
        code: 2013,
        state: "HY000",
        message: error.message,
      })),
  };
}

function databaseOf(seed: number): string {
  return `queries_${seed}`;
}

/** A running TiDB keeps the tables of an earlier run with this seed. */
export async function openTables(
  port: number,
  { seed, tables }: { readonly seed: number; readonly tables: readonly Table[] },
  site: Site,
): Promise<Session> {
  const session = await openSession(port, site);
  const database = databaseOf(seed);
  await session.rows(`create database if not exists ${database}; use ${database}`);
  for (const table of tables) {
    const count = await session.value(`select count(*) from ${table.name}`).catch(() => null);
    if (count === `${rowCount}`) continue;
    await session.rows(`drop table if exists ${table.name}`);
    await createTable(session, table, createSimulatedRandom(seed, table.name));
  }
  return session;
}

/** A point read is decoded by TiDB, so it checks the scan itself. */
async function checkScans(workers: readonly Sessions[]): Promise<void> {
  for (const { name, id } of tables) {
    const scanned = await workers[0]?.tested.rows(`select * from ${name} use index () order by n`);
    const reads = Array.from({ length: rowCount }, (_, n) =>
      workers[n % workers.length]?.tested.rows(`select * from ${name} where id = ${id[1](n)}`),
    );
    assert.deepEqual(scanned, (await Promise.all(reads)).flat());
  }
}

async function checkQueries(
  workers: readonly Connections[],
  { seed, first, count }: QueryOptions,
): Promise<void> {
  const verdicts = new Map<string, number>();
  const tikvVerdicts = new Map<string, number>();
  const culprits = new Map<string, number>();
  const operators = new Map<string, number>();
  const functions = new Set<string>();
  const add = (counts: Map<string, number>, key: string) =>
    counts.set(key, (counts.get(key) ?? 0) + 1);
  const list = (counts: Map<string, number>) =>
    [...counts].sort((a, b) => b[1] - a[1]).map(([name, times]) => `${times} ${name}`);
  const replayOf = (number: number) =>
    `replay: npm run clients -- tidb queries --seed ${seed} --first ${number} --count 1`;
  const report = (name: string, details: readonly string[]) =>
    console.log(`mismatch in ${name}\n${details.join("\n").replace(/^/gm, "     ")}`);
  const checkOne = async (number: number, sessions: Connections) => {
    const query = randomQuery(createSimulatedRandom(seed, `query ${number}`));
    if (number % unpushedCheckEvery === 0) await assertUnpushed(query, sessions.tested);
    let comparison = null as Comparison | null;
    const verdict = await compare(query, sessions, {
      onAnswered: (answers) => (comparison = answers),
      onPushed(plan) {
        add(operators, query.operator);
        for (const [name] of plan.matchAll(/\w+(?=\()/g)) functions.add(name);
      },
      onSetAside: (difference, reason) =>
        console.log(`     query ${number}, ${reason}: ${summarize(difference).join(" ")}`),
    });
    add(verdicts, typeof verdict === "string" ? verdict : "mismatches");
    if (typeof verdict === "string") {
      if (sessions.tikv === null || comparison === null) return;
      const onTikv = await answer(sessions.tikv, `${query.settings}; ${pushedSql(query)}`, query);
      const judged = judgeByTikv(comparison, onTikv, verdict);
      add(tikvVerdicts, judged ?? "mismatches");
      if (judged !== null) return;
      const name = `a query in which only TiKV agrees with TiDB (${verdict})`;
      add(culprits, name);
      return report(name, [await describe(comparison, sessions.tested), replayOf(number)]);
    }
    const smallest = await shrink(verdict, sessions);
    const name = culprit(smallest);
    add(culprits, name);
    if ((culprits.get(name) ?? 0) > examplesMax) return;
    report(name, [await describe(smallest, sessions.tested), replayOf(number)]);
  };
  let started = 0;
  // A query that is not pushed down does not count.
  const counted = () => started - (verdicts.get("not pushed") ?? 0);
  const work = async (sessions: Connections) => {
    for (let done = 0; counted() < count; done += 1) {
      assert.ok(started < 100 + 2 * counted(), "TiDB pushes down fewer than half of the queries");
      const number = first + started;
      started += 1;
      if (started % progressEvery === 0) console.log(`     so far: ${list(verdicts).join(", ")}`);
      // The queries of a transaction share one timestamp.
      if (done % transactionQueries === 0) await sessions.tested.rows("begin");
      await checkOne(number, sessions);
    }
  };
  await Promise.all(workers.map(work));
  console.log(`     ${list(verdicts).join(", ")}`);
  if (tikvVerdicts.size > 0) console.log(`     beside TiKV: ${list(tikvVerdicts).join("; ")}`);
  console.log(`     by pushed-down operator: ${list(operators).join(", ")}`);
  const missing = Object.keys(pushedDownFunctions).filter((name) => !functions.has(name));
  console.log(`     functions that no query pushed down: ${missing.join(", ") || "none"}`);
  const failures = [...list(culprits), ...exceededCeilings(verdicts, count)];
  if (failures.length > 0) throw new Error(failures.join("\n"));
}
