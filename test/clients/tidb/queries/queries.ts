// Seeded random queries must give the same rows with pushdown as without it.

import assert from "node:assert/strict";
import { pushedDownFunctions } from "@sampan/coprocessor/pushdown";
import { createSimulatedRandom } from "@sampan/env/simulated";
import type { Check } from "../../client.ts";
import { openSession, type Site } from "../servers.ts";
import type { Login, Session } from "../sql.ts";
import { exceededCeilings } from "./ceilings.ts";
import {
  assertUnpushed,
  compare,
  culprit,
  describe,
  type Sessions,
  shrink,
  summarize,
} from "./compare.ts";
import { randomQuery } from "./query.ts";
import { createTable, rowCount, type Table, tables } from "./tables.ts";

export interface QueryOptions {
  /** Decides the rows of the tables and, with its number, each query. */
  readonly seed: number;
  readonly first: number;
  readonly count: number;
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
  ports: Readonly<Record<keyof Sessions, number>>,
  options: QueryOptions,
  site: Site,
): Promise<Check[]> {
  const fixture = { seed: options.seed, tables };
  const prepare = async (port: number) => {
    const session = await openTables(port, fixture, site);
    await session.rows(`set ${serverSettings.map((setting) => `global ${setting}`).join(", ")}`);
  };
  await Promise.all([prepare(ports.tested), prepare(ports.unistore)]);
  const login = { database: databaseOf(options.seed) };
  const openPair = async (): Promise<Sessions> => ({
    tested: await openLasting(ports.tested, site, login),
    unistore: await openLasting(ports.unistore, site, login),
  });
  const pairs = await Promise.all(Array.from({ length: concurrency }, openPair));
  return [
    { name: "scans the rows that point reads return", run: () => checkScans(pairs) },
    {
      name: `answers ${options.count} random queries alike with and without pushdown`,
      run: () => checkQueries(pairs, options),
    },
  ];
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
async function checkScans(pairs: readonly Sessions[]): Promise<void> {
  for (const { name, id } of tables) {
    const scanned = await pairs[0]?.tested.rows(`select * from ${name} use index () order by n`);
    const reads = Array.from({ length: rowCount }, (_, n) =>
      pairs[n % pairs.length]?.tested.rows(`select * from ${name} where id = ${id[1](n)}`),
    );
    assert.deepEqual(scanned, (await Promise.all(reads)).flat());
  }
}

async function checkQueries(
  pairs: readonly Sessions[],
  { seed, first, count }: QueryOptions,
): Promise<void> {
  const verdicts = new Map<string, number>();
  const culprits = new Map<string, number>();
  const operators = new Map<string, number>();
  const functions = new Set<string>();
  const add = (counts: Map<string, number>, key: string) =>
    counts.set(key, (counts.get(key) ?? 0) + 1);
  const list = (counts: Map<string, number>) =>
    [...counts].sort((a, b) => b[1] - a[1]).map(([name, times]) => `${times} ${name}`);
  const checkOne = async (number: number, sessions: Sessions) => {
    const query = randomQuery(createSimulatedRandom(seed, `query ${number}`));
    if (number % unpushedCheckEvery === 0) await assertUnpushed(query, sessions.tested);
    const verdict = await compare(query, sessions, {
      onPushed(plan) {
        add(operators, query.operator);
        for (const [name] of plan.matchAll(/\w+(?=\()/g)) functions.add(name);
      },
      onSetAside: (difference, reason) =>
        console.log(`     query ${number}, ${reason}: ${summarize(difference).join(" ")}`),
    });
    add(verdicts, typeof verdict === "string" ? verdict : "mismatches");
    if (typeof verdict === "string") return;
    const smallest = await shrink(verdict, sessions);
    const name = culprit(smallest);
    add(culprits, name);
    if ((culprits.get(name) ?? 0) > examplesMax) return;
    const replay = `npm run clients -- tidb queries --seed ${seed} --first ${number} --count 1`;
    const details = `${await describe(smallest, sessions.tested)}\nreplay: ${replay}`;
    console.log(`mismatch in ${name}\n${details.replace(/^/gm, "     ")}`);
  };
  let started = 0;
  // A query that is not pushed down does not count.
  const counted = () => started - (verdicts.get("not pushed") ?? 0);
  const work = async (sessions: Sessions) => {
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
  await Promise.all(pairs.map(work));
  console.log(`     ${list(verdicts).join(", ")}`);
  console.log(`     by pushed-down operator: ${list(operators).join(", ")}`);
  const missing = Object.keys(pushedDownFunctions).filter((name) => !functions.has(name));
  console.log(`     functions that no query pushed down: ${missing.join(", ") || "none"}`);
  const failures = [...list(culprits), ...exceededCeilings(verdicts, count)];
  if (failures.length > 0) throw new Error(failures.join("\n"));
}
