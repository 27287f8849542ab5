// Statements with `tidb_dml_type = 'bulk'`. They are large enough for TiDB to flush several times.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import type { Check } from "../client.ts";
import { openSession, type Site, startNodes, startTidb, tidbLog } from "./servers.ts";

/** TiDB flushes once it has 10,000 keys and 16 MiB. */
const rowCount = 32_768;
const padBytes = 1_100;

export async function bulkChecks(nodes: number, site: Site): Promise<Check[]> {
  const port = await startTidb({ ...(await startNodes(nodes, site)), logLevel: "info" }, site);
  const sql = await openSession(port, site, { database: "test" });
  const reader = await openSession(port, site, { database: "test" });
  await sql.rows(`create table ids (id int primary key); insert into ids values (0);
    create table t (id int primary key, u int, pad text, unique key by_u (u))`);
  for (let count = 1; count < rowCount; count *= 2) {
    await sql.rows(`insert into ids select id + ${count} from ids`);
  }
  await sql.rows("set tidb_dml_type = 'bulk'");
  const run = async (statement: string) => {
    await sql.rows(statement);
    assert.match((await sql.value("select @@tidb_last_txn_info")) ?? "", /"pipelined":true/);
  };
  const rows = (id: string) => `select ${id}, ${id}, repeat('x', ${padBytes}) from ids order by id`;
  const totals = "select count(*), sum(length(pad)) from t";

  const fail = async () => {
    const repeated = rows(`id % ${rowCount - 1}`);
    await assert.rejects(sql.rows(`insert into t ${repeated}`), /Duplicate entry/);
    assert.equal(await reader.value("select count(*) from t"), "0");
  };
  const insert = async () => {
    const seen = new Set<string | null>();
    let isRunning = true;
    const inserted = run(`insert into t ${rows("id")}`).finally(() => {
      isRunning = false;
    });
    const watch = async () => {
      while (isRunning) seen.add(await reader.value("select count(*) from t where sleep(0) = 0"));
    };
    await Promise.all([inserted, watch()]);
    assert.deepEqual(
      [...seen].filter((count) => count !== `${rowCount}`),
      ["0"],
    );
    assert.deepEqual(await reader.rows(totals), [[`${rowCount}`, `${rowCount * padBytes}`]]);
    assert.match(await readFile(tidbLog(port, site), "utf8"), /flushed memdb.*generation=2/);
  };
  const rewrite = async () => {
    const half = rowCount / 2;
    await run("delete from t");
    // The second half of the rows finds the first half among the flushed keys.
    await run(`insert into t ${rows(`id % ${half}`)} on duplicate key update pad = 'y'`);
    assert.deepEqual(await reader.rows(`admin check table t; ${totals}`), [[`${half}`, `${half}`]]);
  };
  return [
    { name: "rolls back a bulk statement that repeats a flushed key", run: fail },
    { name: "commits a bulk insert at once, and does not block a reader", run: insert },
    { name: "deletes in bulk, and updates rows that the statement has flushed", run: rewrite },
  ];
}
