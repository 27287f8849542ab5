// The cache of empty ranges. embedded.property.test.ts checks it under concurrent transactions.

import assert from "node:assert/strict";
import { test } from "node:test";
import { key } from "../txn/conformance/text.ts";
import { EmptyRanges } from "./empty-ranges.ts";
import { withSimulatedStore } from "./testing/simulated-store.ts";

test("a range ends at a key that is put during or after its scan, and older readers ignore it", () => {
  const ranges = new EmptyRanges();
  const range = { start: "b", end: "y", asOf: 10n };
  ranges.beginScan(range);
  ranges.notePut("m");
  ranges.endScan(range, "x");
  assert.deepEqual(
    ["a", "b", "c", "n"].map((start) => ranges.skip(start, 10n)),
    ["a", "m", "m", "n"],
  );
  assert.equal(ranges.skip("b", 9n), "b");
  ranges.notePut("f");
  assert.equal(ranges.skip("b", 11n), "f");
});

test("an emptied queue is read from the engine once, until it has a row again", (t) =>
  withSimulatedStore({}, async ({ store, engine }) => {
    const poll = async () => {
      const reader = await store.snapshot();
      const rows = await reader.scan({ start: key("q"), end: key("r") }, { limit: 9 });
      reader.release();
      return rows.length;
    };
    await store.transact(async (transaction) => transaction.put(key("q2"), key("row")));
    await store.transact(async (transaction) => transaction.delete(key("q2")));
    const iterate = t.mock.method(engine, "iterate");
    assert.deepEqual([await poll(), await poll(), await poll()], [0, 0, 0]);
    assert.equal(iterate.mock.callCount(), 1);
    await store.transact(async (transaction) => transaction.put(key("q1"), key("row")));
    assert.equal(await poll(), 1);
  }));
