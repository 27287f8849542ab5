// Which reads share a message, and that sharing changes no result.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  commit,
  committed,
  get,
  key,
  range,
  rejectsWith,
  scan,
  text,
} from "../txn/conformance/text.ts";
import type { Store } from "../txn/txn.ts";
import { Database } from "./database.ts";
import { shortScanMax } from "./reads.ts";
import { openForTest, sharedServer, skip } from "./testing/stores.ts";
import { physicalMs } from "./timestamps.ts";

const newSchema = sharedServer();
const hourMs = 3_600_000;
const lazy = (store: Store) => store.snapshot(undefined, { isLazy: true });

/** Stops the database's wall clock, so that no request is spent on moving the store's clock. */
async function openCounted(t: TestContext) {
  const { server, url, name } = await newSchema();
  const store = await openForTest(t, { url });
  await server.query(`CREATE OR REPLACE FUNCTION ${name}.wall_ms() RETURNS bigint LANGUAGE sql
    AS 'SELECT ${Date.now()}'`);
  await commit(store, "a=1 b=1");
  return { store, queries: t.mock.method(Database.prototype, "query").mock };
}

test("concurrent reads of old and new snapshots, with their timestamp, take one request", {
  skip,
}, async (t) => {
  const { store, queries } = await openCounted(t);
  const old = await store.snapshot();
  await commit(store, "a=2 b c=2");
  queries.resetCalls();
  const snapshots = [old, await lazy(store), await lazy(store)];
  const seen = await Promise.all(
    snapshots.map((each) => Promise.all([scan(each, ".."), get(each, "a"), scan(each, "c..")])),
  );
  const latest = ["a=2 c=2", "2", "c=2"];
  assert.deepEqual(seen, [["a=1 b=1", "1", ""], latest, latest]);
  assert.equal(queries.callCount(), 1);
});

test("a transaction gets its timestamp with its hot lock, and reads a key once", {
  skip,
}, async (t) => {
  const { store, queries } = await openCounted(t);
  const outcome = await store.transact(async (transaction) => {
    queries.resetCalls();
    await transaction.lock([key("a")], { hot: true });
    await transaction.getMany([key("a"), key("none")]);
    return [await get(transaction, "a"), await get(transaction, "none"), queries.callCount()];
  });
  assert.deepEqual(committed(outcome).value, ["1", null, 2]);
});

test("a scan continues after the part that shares a message", { skip }, async (t) => {
  const store = await openForTest(t, await newSchema());
  const names = Array.from({ length: shortScanMax + 10 }, (_, index) => `k${1_000 + index}`);
  await commit(store, names.map((name) => `${name}=1`).join(" "));
  for (const limit of [shortScanMax, shortScanMax + 1, 2 * shortScanMax]) {
    for (const reverse of [false, true]) {
      const entries = await (await lazy(store)).scan(range(".."), { limit, reverse });
      assert.deepEqual(
        entries.map((entry) => text(entry.key)),
        (reverse ? names.toReversed() : names).slice(0, limit),
      );
    }
  }
});

test("a scan of collected versions fails alone", { skip }, async (t) => {
  const { server, url, name, shiftClock } = await newSchema();
  const store = await openForTest(t, { url });
  await commit(store, "a=1");
  const expired = await store.snapshot();
  await shiftClock(hourMs);
  await server.query(`SELECT ${name}.raise_safe_point(60000)`);
  const recent = await lazy(store);
  const [, ...seen] = await Promise.all([
    rejectsWith("snapshot-too-old", scan(expired, "..")),
    scan(recent, ".."),
    get(recent, "a"),
  ]);
  assert.deepEqual(seen, ["a=1", "1"]);
});

test("a lazy snapshot moves a clock that has stood still", { skip }, async (t) => {
  const { url, shiftClock } = await newSchema();
  const store = await openForTest(t, { url });
  const commitTs = await commit(store, "a=1");
  await shiftClock(hourMs);
  const snapshot = await lazy(store);
  assert.throws(() => snapshot.startTs, { code: "order" });
  assert.equal((await snapshot.count(range(".."), { skip: 0, limit: 0 })).total, 1);
  assert.ok(physicalMs(snapshot.startTs) >= physicalMs(commitTs) + hourMs);
});
