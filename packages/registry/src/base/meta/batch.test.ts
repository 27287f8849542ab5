import assert from "node:assert/strict";
import test from "node:test";
import type { Reader } from "@sampan/kv/txn";
import { readBatch } from "./batch.ts";
import { u32 } from "./key-formats.ts";
import { withSnapshot } from "./snapshot.ts";
import { table } from "./table.ts";
import { withMeta } from "./testing/meta-world.ts";
import { varint } from "./value-formats.ts";

const counts = table({
  prefix: "S~",
  key: u32,
  value: varint,
  name: "the count",
  repair: "delete",
});
const [intact, damaged, absent] = [1, 2, 3];
const ids = [intact, damaged, absent];

function withCounts(body: (reader: Reader) => Promise<void>) {
  return withMeta({}, async ({ store }) => {
    await store.transact(async (transaction) => {
      counts.put(transaction, intact, 0);
      transaction.put(counts.key(damaged), new Uint8Array());
    });
    await withSnapshot(store, body);
    // The final check of the store does not know this table.
    await store.transact(async (transaction) => {
      for (const id of ids) counts.delete(transaction, id);
    });
  });
}

test("a batch makes one request, and returns the values in the shape of its lookups", () =>
  withCounts(async (reader) => {
    const requests: number[] = [];
    const counting: Reader = {
      startTs: 0n,
      get: () => assert.fail("a single read"),
      scan: () => assert.fail("a scan"),
      getMany(keys) {
        requests.push(keys.length);
        return reader.getMany(keys);
      },
    };
    const found = await readBatch(counting, [
      ids.map(counts.readable.at),
      [],
      counts.at(intact),
      ids.map(counts.presence),
      counts.at(absent),
    ]);
    assert.deepEqual(found, [[0, null, null], [], 0, [true, true, false], null]);
    assert.deepEqual(requests, [8]);
  }));

test("an unreadable record fails a batch, unless its lookup has a fallback", () =>
  withCounts(async (reader) => {
    await assert.rejects(readBatch(reader, [counts.at(damaged)]), { code: "corrupt" });
    const [found] = await readBatch(reader, [ids.map(counts.withFallback("unreadable").at)]);
    assert.deepEqual(found, [0, "unreadable", null]);
  }));

test("an unreadable record exists", () =>
  withCounts(async (reader) => {
    assert.equal(await counts.has(reader, damaged), true);
    assert.equal(await counts.has(reader, absent), false);
    assert.deepEqual(await counts.hasMany(reader, ids), [true, true, false]);
    assert.deepEqual(await counts.existing(reader, ids, (id) => id), [intact, damaged]);
  }));
