// What the conformance suite does not cover: the schema, several processes, long keys and collection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  commit,
  committed,
  contents,
  createGate,
  get,
  increment,
  key,
  range,
  rejectsWith,
  scan,
  write,
} from "../txn/conformance/text.ts";
import { type Store, snapshotAgeMsMax, transactionGoneMs } from "../txn/txn.ts";
import type { PostgresStore } from "./contract.ts";
import { createTestEnv, openForTest, sharedServer, skip } from "./testing/stores.ts";
import { physicalMs } from "./timestamps.ts";

const newSchema = sharedServer({ settings: { autovacuum: "off" } });
const hourMs = 3_600_000;

async function until(condition: () => Promise<boolean>): Promise<void> {
  while (!(await condition())) await sleep(5);
}

async function collectUntil(store: PostgresStore, condition: () => Promise<boolean>) {
  const stop = new AbortController();
  const running = store.run(stop.signal);
  await until(condition);
  stop.abort();
  await running;
}

function lockAndRun(store: Store, fn: () => unknown) {
  return store.transact(async (transaction) => {
    await transaction.lock([key("n")], { hot: true });
    await fn();
    return increment(transaction);
  });
}

test("stores that start at once create one schema, apart from other schemas", {
  skip,
}, async (t) => {
  const { url } = await newSchema();
  const stores = await Promise.all([1, 2, 3, 4, 5].map(() => openForTest(t, { url })));
  assert.equal(new Set(stores.map(({ id, fingerprint }) => id + fingerprint)).size, 1);
  const other = await openForTest(t, { url: `${url}-other` });
  await commit(other, "a=1");
  for (const store of stores) {
    assert.notEqual(store.id, other.id);
    assert.equal(await contents(store), "");
  }
});

test("a copy of a database has its ID and another fingerprint", { skip }, async (t) => {
  const { server } = await newSchema();
  const url = await server.createDatabase();
  const original = await openForTest(t, { url });
  await original.close();
  await server.query(`CREATE DATABASE copy TEMPLATE ${new URL(url).pathname.slice(1)}`);
  const copy = await openForTest(t, { url: `${url}?dbname=copy` });
  assert.equal(copy.id, original.id);
  assert.notEqual(copy.fingerprint, original.fingerprint);
});

test("a newer schema and another application's tables are refused", { skip }, async (t) => {
  const { server, url, name } = await newSchema();
  await openForTest(t, { url });
  await server.query(`UPDATE ${name}.store SET version = 2`);
  await assert.rejects(openForTest(t, { url }), { code: "incompatible", message: /upgrade/ });
  for (const table of ["store", "history"]) {
    const other = await newSchema();
    await server.query(`CREATE SCHEMA ${other.name} CREATE TABLE ${table} (name text)`);
    await assert.rejects(openForTest(t, { url: other.url }), /another application's tables/);
  }
});

test("the error for a missing schema privilege names the grant", { skip }, async (t) => {
  const { server, url, name } = await newSchema();
  await server.query("CREATE ROLE plain LOGIN");
  const options = { url: `${url}&user=plain` };
  await assert.rejects(openForTest(t, options), { code: "denied", message: /AUTHORIZATION/ });
  await server.query(`CREATE SCHEMA ${name} AUTHORIZATION plain`);
  await commit(await openForTest(t, options), "a=1");
});

test("long keys with a common head stay apart and in order", { skip }, async (t) => {
  const store = await openForTest(t, await newSchema());
  const stem = Buffer.from(createTestEnv().random.bytes(4095));
  const keys = [1023, 1024, 1025].map((bytes) => stem.subarray(0, bytes));
  for (let last = 0; last < 50; last++) keys.push(Buffer.concat([stem, Uint8Array.of(last)]));
  const putAll = (offset: number) =>
    store.transact(async (transaction) => {
      for (const [index, each] of keys.entries()) transaction.put(each, Buffer.of(index + offset));
    });
  await putAll(0);
  const snapshot = await store.snapshot();
  await putAll(100);
  const expected = keys.map((each, index) => ({ key: each, value: Buffer.of(index) }));
  assert.deepEqual(await snapshot.scan(range(".."), { limit: 100 }), expected);
  const inner = { start: keys[10] ?? stem, end: keys[20] ?? stem };
  const backwards = await snapshot.scan(inner, { limit: 4, reverse: true });
  assert.deepEqual(backwards, expected.slice(16, 20).reverse());
  assert.deepEqual(
    await snapshot.getMany(keys),
    expected.map(({ value }) => value),
  );
});

test("start timestamps stay unique, and near the wall clock, without commits", {
  skip,
}, async (t) => {
  const { url, shiftClock } = await newSchema();
  const stores = [await openForTest(t, { url }), await openForTest(t, { url })] as const;
  const begin = async (store: Store) =>
    committed(await store.transact(async (each) => each.startTs)).value;
  const starts = await Promise.all(
    stores.flatMap((store) => Array.from({ length: 5_000 }, () => begin(store))),
  );
  assert.equal(new Set(starts).size, starts.length);
  const commitTs = await commit(stores[0], "a=1");
  assert.ok(starts.every((start) => start < commitTs));
  await shiftClock(hourMs);
  assert.ok(physicalMs(await begin(stores[1])) >= physicalMs(commitTs) + hourMs);
  await shiftClock(2 * hourMs);
  assert.ok(physicalMs((await stores[1].snapshot()).startTs) >= physicalMs(commitTs) + 2 * hourMs);
  assert.ok((await stores[1].readClock()) > physicalMs(commitTs) + hourMs);
});

test("the database refuses the commit of a process that was paused", { skip }, async (t) => {
  const { url, shiftClock } = await newSchema();
  const store = await openForTest(t, { url });
  const paused = store.transact(async (transaction) => {
    write(transaction, "a=1");
    await shiftClock(transactionGoneMs);
  });
  await rejectsWith("too-old", paused);
  assert.equal(await contents(store), "");
});

test("after outlive, another process's older transaction cannot commit", { skip }, async (t) => {
  const { url } = await newSchema();
  const env = createTestEnv();
  const { sleep: realSleep } = env.clock;
  env.clock.sleep = (ms, signal) => realSleep(ms === transactionGoneMs ? 0 : ms, signal);
  const waiter = await openForTest(t, { url }, env);
  const older = (await openForTest(t, { url })).transact(async (transaction) => {
    write(transaction, "a=1");
    await waiter.outlive();
  });
  await rejectsWith("too-old", older);
});

test("processes get a hot lock in the order in which they asked", { skip }, async (t) => {
  const { url, count } = await newSchema();
  const gate = createGate();
  const outcomes = [];
  for (let place = 1; place <= 4; place++) {
    outcomes.push(lockAndRun(await openForTest(t, { url }), () => gate.opened));
    await until(async () => (await count("waiters")) === place);
  }
  gate.open();
  const values = (await Promise.all(outcomes)).map((outcome) => committed(outcome).value);
  assert.deepEqual(values, [1, 2, 3, 4]);
  assert.equal(await count("waiters"), 0);
});

test("a hot lock passes on when its holder stalls, and the holder writes nothing", {
  skip,
}, async (t) => {
  const { url, count, shiftClock } = await newSchema();
  const held = createGate();
  const resumed = createGate();
  const stalled = lockAndRun(await openForTest(t, { url }), () => {
    held.open();
    return resumed.opened;
  });
  await held.opened;
  const next = lockAndRun(await openForTest(t, { url }), () => undefined);
  await until(async () => (await count("waiters")) === 2);
  await shiftClock(transactionGoneMs);
  assert.equal(committed(await next).value, 1);
  resumed.open();
  assert.equal(committed(await stalled).value, 2);
});

test("collection removes what no snapshot can read, and nothing else", { skip }, async (t) => {
  const { url, count, shiftClock } = await newSchema();
  const store = await openForTest(t, { url });
  const many = Array.from({ length: 1_500 }, (_, index) => `k${index}`);
  await commit(store, `a=1 b=1 ${many.join("=1 ")}=1`);
  const expired = await store.snapshot();
  await commit(store, `a=2 ${many.join(" ")}`);
  await store.transact((transaction) => transaction.lock([key("a"), key("none")]));
  await shiftClock(hourMs);
  const recent = await store.snapshot();
  await commit(store, "a=3 b");
  await shiftClock(hourMs + snapshotAgeMsMax / 2);
  await collectUntil(await openForTest(t, { url }), async () => (await count("latest")) === 2);
  assert.equal(await count("history"), 2);
  assert.equal(await scan(recent, ".."), "a=2 b=1");
  assert.equal(await contents(store), "a=3");
  await rejectsWith("snapshot-too-old", get(expired, "a"));
  await rejectsWith("snapshot-too-old", scan(expired, ".."));
  await rejectsWith("snapshot-too-old", expired.count(range(".."), { skip: 0, limit: 0 }));
  await rejectsWith("snapshot-too-old", store.snapshot(expired.startTs));
});

test("a long snapshot outlives collection while it is renewed, and no longer", {
  skip,
}, async (t) => {
  const { url, name, count, shiftClock } = await newSchema();
  const env = createTestEnv();
  const { sleep: realSleep } = env.clock;
  env.clock.sleep = (ms, signal) => realSleep(Math.min(ms, 10), signal);
  const renewing = await openForTest(t, { url }, env);
  const stalled = await openForTest(t, { url });
  await commit(renewing, "a=1");
  const abandoned = await stalled.longSnapshot();
  await commit(renewing, "a=2");
  const long = await renewing.longSnapshot();
  await commit(renewing, "a=3");
  await shiftClock(hourMs);
  env.skipMs(hourMs);
  await until(async () => (await count(`holds WHERE expires_ms > ${name}.wall_ms()`)) === 1);
  await collectUntil(stalled, async () => (await count("history")) === 1);
  assert.equal(await get(long, "a"), "2");
  await rejectsWith("snapshot-too-old", get(abandoned, "a"));
  long.release();
  await collectUntil(renewing, async () => (await count("history")) === 0);
});

test("with misleading statistics, requests still read only the rows they need", {
  skip,
}, async (t) => {
  const { server, url, name } = await newSchema();
  const store = await openForTest(t, { url, connectionsMax: 1 });
  await commit(store, "a=1");
  await server.query(`ANALYZE ${name}.latest, ${name}.history`);
  const pairs = Array.from({ length: 3_000 }, (_, index) => `k${1_000 + index}=1`).join(" ");
  await commit(store, pairs);
  const { startTs } = await store.snapshot();
  for (let round = 0; round < 3; round++) await commit(store, pairs);
  const results = await server.query(`SELECT sum(seq_tup_read + idx_tup_fetch) AS rows
    FROM pg_stat_xact_user_tables WHERE relid IN ('${name}.latest'::regclass, '${name}.history'::regclass)
      AND (SELECT count(*) FROM ${name}.scan(${startTs}, 'k2', 'l', 10, false, false)) = 10
      AND (SELECT count(*) FROM ${name}.scan(${startTs}, 'a', 'k2', 10, true, true)) = 10
      AND (SELECT value FROM ${name}.get('{k2000}', '{${startTs}}')) = '1'
      AND (SELECT outcome FROM ${name}.commit(${name}.tick(0), 0, '{b,c}', '{1}')) = 'committed'`);
  const rows = Number(results[0]?.["rows"]);
  assert.ok(rows >= 20 && rows < 300, `${rows} rows were read`);
});

test("a leap of the database's clock collects nothing early, and collection outlasts its correction", {
  skip,
}, async (t) => {
  const { url, count, shiftClock } = await newSchema();
  const env = createTestEnv();
  const { sleep: realSleep } = env.clock;
  let rounds = 0;
  env.clock.sleep = (ms, signal) => {
    if (ms > 30_000) rounds += 1;
    return realSleep(Math.min(ms, 5), signal);
  };
  const twoRounds = (from = rounds) => until(async () => rounds >= from + 2);
  const collector = await openForTest(t, { url }, env);
  const store = await openForTest(t, { url });
  await commit(store, "a=1");
  const long = await store.longSnapshot();
  await commit(store, "a=2");
  const stop = new AbortController();
  const running = collector.run(stop.signal);
  try {
    await twoRounds();
    await shiftClock(8_760 * hourMs);
    await twoRounds();
    assert.equal(await get(long, "a"), "1");
    long.release();
    await commit(store, "a=3");
    await shiftClock(0);
    await twoRounds();
    await until(async () => {
      env.skipMs(30_000);
      return (await count("history")) === 0;
    });
  } finally {
    stop.abort();
    await running;
  }
});
