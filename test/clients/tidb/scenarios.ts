// What an operator does with TiDB, through two servers that share the store.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { openSession, type Site } from "./servers.ts";
import { isError, type Session } from "./sql.ts";

const rowCount = 2_000;

export async function sqlChecks(ports: readonly [number, number], site: Site): Promise<Check[]> {
  const a = await openSession(ports[0], site);
  const b = await openSession(ports[1], site);
  await a.rows("drop database if exists shop; create database shop; use shop");
  await b.rows("use shop");
  const steps: readonly (readonly [string, (a: Session, b: Session) => Promise<void>])[] = [
    ["shows one server's table and rows to the other", createAndFill],
    ["isolates transactions and rolls them back", isolate],
    ["fails the later of two optimistic writers", conflict],
    ["makes a pessimistic writer wait, and shows the wait", waitForLock],
    ["adds indexes to a table with rows, during writes", addIndexes],
    ["analyzes a table", analyze],
    ["splits a table, and checks it against its indexes", splitAndCheck],
    ["changes, renames, partitions and drops tables", changeSchema],
  ];
  return steps.map(([name, run]) => ({ name, run: () => run(a, b) }));
}

async function createAndFill(a: Session, b: Session): Promise<void> {
  await a.rows(`create table items (
    id int primary key, shelf int, name varchar(20) collate utf8mb4_general_ci, price decimal(8,2))`);
  const rows = Array.from(
    { length: rowCount },
    (_, id) => `(${id}, ${id % 10}, 'Item ${id}', 1.25)`,
  );
  await b.rows(`insert into items values ${rows.join(", ")}`);
  assert.deepEqual(await a.rows("select count(*), sum(price) from items where shelf = 3"), [
    ["200", "250.00"],
  ]);
}

async function isolate(a: Session, b: Session): Promise<void> {
  const total = "select sum(price) from items";
  await a.rows("begin; update items set price = 2 where shelf = 0");
  assert.equal(await b.value(total), "2500.00");
  await a.rows("rollback");
  await b.rows("begin");
  await a.rows("update items set price = 2.25 where shelf = 0");
  assert.equal(await b.value(total), "2500.00");
  await b.rows("commit");
  assert.equal(await b.value(total), "2700.00");
}

async function conflict(a: Session, b: Session): Promise<void> {
  await a.rows("begin optimistic; update items set price = 5 where id = 1");
  await b.rows("update items set price = 6 where id = 1");
  assert.equal(await errorCode(a, "commit"), 9007);
  assert.equal(await a.value("select price from items where id = 1"), "6.00");
}

async function waitForLock(a: Session, b: Session): Promise<void> {
  const raise = "update items set price = price + 1 where id = 2";
  await a.rows(`begin pessimistic; ${raise}`);
  const waiting = b.attempt(`begin pessimistic; ${raise}; commit`);
  try {
    const waits = "select count(*) from information_schema.data_lock_waits";
    await waitFor("a lock wait", async () => (await a.value(waits)) === "1", { timeoutMs: 30_000 });
  } finally {
    await a.rows("commit");
    await waiting;
  }
  assert.equal(await a.value("select price from items where id = 2"), "3.25");
}

async function addIndexes(a: Session, b: Session): Promise<void> {
  let isBuilt = false;
  const write = async () => {
    for (let id = 0; !isBuilt; id = (id + 1) % rowCount) {
      await b.rows(`update items set name = 'Moved ${id}' where id = ${id}`);
      await sleep(50);
    }
  };
  const build = a.rows(
    "alter table items add index by_shelf (shelf), add unique index by_name (name)",
  );
  await Promise.all([build.finally(() => (isBuilt = true)), write()]);
  assert.equal(
    await b.value("select count(*) from items use index (by_shelf) where shelf = 7"),
    "200",
  );
  assert.equal(await b.value("select count(*) from items use index (by_name)"), `${rowCount}`);
  assert.equal(await errorCode(a, "alter table items add unique index (price)"), 1062);
}

async function analyze(a: Session): Promise<void> {
  await a.rows("analyze table items all columns");
  const ofItems = "where db_name = 'shop' and table_name = 'items'";
  assert.equal((await a.rows(`show stats_meta ${ofItems}`))[0]?.[5], `${rowCount}`);
  const [shelf] = await a.rows(`show stats_histograms ${ofItems} and column_name = 'shelf'`);
  assert.equal(shelf?.[6], "10");
}

async function splitAndCheck(a: Session, b: Session): Promise<void> {
  const before = await a.rows("admin checksum table items");
  assert.equal(before[0]?.[3], `${3 * rowCount}`);
  await a.rows(`split table items between (0) and (${rowCount}) regions 2`);
  await a.rows("split table items by (100), (1500)");
  assert.ok((await a.rows("show table items regions")).length >= 4);
  assert.deepEqual(await b.rows("admin checksum table items"), before);
  await b.rows("admin check table items");
  await b.rows("set tidb_enable_fast_table_check = off; admin check table items");
}

async function changeSchema(a: Session, b: Session): Promise<void> {
  await a.rows("alter table items add stock int default 4");
  await b.rows("alter table items modify shelf varchar(4)");
  await a.rows("rename table items to goods");
  assert.equal(await b.value("select sum(stock) from goods where shelf = '7'"), "800");
  await b.rows("create table parts (id int primary key) partition by hash (id) partitions 4");
  await a.rows("insert into parts select id from goods; alter table parts truncate partition p0");
  assert.equal(await b.value("select count(*) from parts"), `${rowCount * 0.75}`);
  await a.rows("admin check table goods; drop database shop");
  assert.equal(await errorCode(b, "select * from shop.goods"), 1146);
}

/** TiDB keeps old versions for at least ten minutes, and its GC worker wakes once a minute. */
const gcMsMax = 20 * 60_000;

export async function gcChecks(port: number, site: Site): Promise<Check[]> {
  const session = await openSession(port, site);
  const run = async () => {
    await session.rows("drop database if exists gc; create database gc; use gc");
    await session.rows(
      "create table kept (id int primary key, v int, key (v)); create table gone like kept",
    );
    await session.rows(
      "insert into kept values (1, 1), (2, 2); insert into gone select * from kept",
    );
    const before = await session.value("select now(6)");
    await session.rows("update kept set v = 10 where id = 1; delete from kept where id = 2");
    await session.rows("drop table gone");
    const old = `select sum(v) from kept as of timestamp '${before}'`;
    assert.equal(await session.value(old), "3");
    const job = await session.value(`select max(job_id) from information_schema.ddl_jobs
      where db_name = 'gc' and job_type = 'drop table'`);
    const isDeleted = async () => {
      // Without a last run, the worker does not wait for its ten-minute interval.
      await session.rows("delete from mysql.tidb where variable_name = 'tikv_gc_last_run_time'");
      const done = `select count(*) from mysql.gc_delete_range_done where job_id = ${job}`;
      return (await session.value(done)) !== "0";
    };
    await waitFor("the deletion of the dropped table", isDeleted, {
      timeoutMs: gcMsMax,
      pollMs: 5_000,
    });
    assert.notEqual(await errorCode(session, old), null);
    assert.deepEqual(await session.rows("admin check table kept; select * from kept"), [
      ["1", "10"],
    ]);
  };
  return [{ name: "runs a GC round, which deletes a dropped table and keeps current rows", run }];
}

async function errorCode(session: Session, sql: string): Promise<number | null> {
  const outcome = await session.attempt(sql);
  return isError(outcome) ? outcome.code : null;
}
