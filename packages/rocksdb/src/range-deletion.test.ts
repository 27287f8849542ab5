// A range deletion affects only the reads within its range, and those only until it is compacted away.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Change } from "./batch.ts";
import type { Bounds, Database } from "./database.ts";
import {
  bytes,
  numbered,
  openIn,
  put,
  removeRange,
  rest,
  withDatabase,
  withDirectory,
  write,
} from "./testing/world.ts";
import type { ReadRange } from "./visible.ts";

const range = (lower: string, upper: string): Bounds => ({
  lower: bytes(lower),
  upper: bytes(upper),
});
const letters = [..."abcdefgh"].map((key) => put(key, "1"));

async function tombstonesOf(database: Database): Promise<string[]> {
  const ranges = await database.findRangeTombstones("default");
  return ranges.map(({ lower, upper }) => `${lower}-${upper}`);
}

function rowsOf(database: Database, bounds: Bounds): Promise<string[]> {
  return rest(database.iterate("default", { ...bounds, reverse: false, snapshot: null }));
}

/**
 * Checks that, once cached, a seek and a cursor find the key without a thread. A compaction may replace
 * the cached file at any time, so it tries several times.
 */
async function assertReadAtOnce(database: Database, bounds: Bounds, key: string): Promise<void> {
  for (let attempt = 0; attempt < 20; attempt++) {
    const cursor = database.iterate("default", { ...bounds, reverse: false, snapshot: null });
    const reads = [database.first("default", bounds, null), cursor.next()];
    assert.deepEqual(await Promise.all(reads), [{ key: bytes(key), value: bytes("1") }, true]);
    assert.deepEqual(cursor.key, bytes(key));
    cursor.close();
    if (!reads.some((read) => read instanceof Promise)) return;
  }
  assert.fail(`every read of ${key} needed a thread`);
}

test("reads beside a deleted range need no thread, also after a restart", () =>
  withDirectory(async (directory) => {
    const check = async (database: Database) => {
      await assertReadAtOnce(database, range("a", "c"), "a");
      await assertReadAtOnce(database, range("e", "z"), "e");
      assert.deepEqual(await rowsOf(database, range("b", "f")), ["b=1", "e=1"]);
      assert.deepEqual((await database.first("default", range("c", "z"), null))?.key, bytes("e"));
      assert.deepEqual(await database.getMany("default", [..."abcdefgh"].map(bytes), null), [
        ...[bytes("1"), bytes("1"), null, null],
        ...Array.from({ length: 4 }, () => bytes("1")),
      ]);
    };
    const database = await openIn(directory);
    await write(database, ...letters);
    await database.flush();
    await write(database, put("a", "1"), removeRange("c", "e"), put("h", "1"));
    await check(database);
    await database.close();
    const again = await openIn(directory);
    await check(again);
    assert.deepEqual(await tombstonesOf(again), ["c-e"]);
    await again.close();
  }));

test("a deleted range is like any other once compaction has removed its tombstone", () =>
  withDatabase(async (database) => {
    await write(database, ...letters);
    await database.flush();
    const before = database.snapshot();
    await write(database, removeRange("b", "f"), put("d", "1"));
    await database.compact("default", range("b", "f"), { rewrite: true });
    assert.deepEqual(await tombstonesOf(database), ["b-f"]);
    assert.deepEqual(await rowsOf(database, range("b", "f")), ["d=1"]);
    before.release();
    // This cursor reads the files from before the next compaction.
    const early = database.iterate("default", {
      ...range("a", "g"),
      reverse: false,
      snapshot: null,
      rowsWanted: 1,
    });
    assert.equal(await early.next(), true);
    await database.compact("default", range("b", "f"), { rewrite: true });
    assert.deepEqual(await tombstonesOf(database), []);
    assert.deepEqual(await rest(early), ["d=1", "f=1"]);
    await assertReadAtOnce(database, range("b", "f"), "d");
  }));

test("a range that is deleted during a search for tombstones stays deleted", () =>
  withDatabase(async (database) => {
    await write(database, ...letters);
    await database.flush();
    for (const [from = "", to = ""] of ["ab", "cd", "ef", "gh"]) {
      const deletion = removeRange(from, to);
      await Promise.all([
        tombstonesOf(database),
        write(database, deletion),
        tombstonesOf(database),
      ]);
    }
    assert.deepEqual(await rowsOf(database, range("a", "z")), ["b=1", "d=1", "f=1", "h=1"]);
  }));

test("more deleted ranges than are tracked one by one all stay deleted", () =>
  withDatabase(async (database) => {
    const count = 1500;
    await write(
      database,
      ...Array.from({ length: 2 * count }, (_, at) => put(numbered(at), "1")),
      put("z", "1"),
    );
    await database.flush();
    const starts = Array.from({ length: count }, (_, at) => 2 * ((at * 7) % count));
    await write(database, ...starts.map((at) => removeRange(numbered(at), numbered(at + 1))));
    for (let round = 0; round < 2; round++) {
      for (let at = 0; at < 2 * count; at++) {
        assert.equal(
          (await database.get("default", bytes(numbered(at)), null)) === null,
          at % 2 === 0,
        );
      }
      await assertReadAtOnce(database, range("l", "zz"), "z");
      assert.equal((await tombstonesOf(database)).length, 1024);
    }
  }));

function version(key: string, family = 0): Change {
  const stored = Buffer.from(`z${key}\0\0\0\0\0\0\0\xf8${"\xff".repeat(7)}\xfd`, "latin1");
  return { type: "put", family, key: stored, value: bytes("P\x01v\x01v") };
}

test("a read of visible rows needs a thread only if it enters a deleted range", () =>
  withDatabase(
    async (database) => {
      await write(database, ...[..."abcd"].map((key) => version(key, 2)));
      await write(database, removeRange("zb", "zc", 2));
      const read = (ranges: readonly ReadRange[], isBackground = false) => {
        const flags = { reverse: false, keysOnly: true, withCommitTs: false, isBackground };
        return database.readVisible(
          { ...flags, readTs: 9n, ranges, entriesMax: 99 },
          null,
          Buffer.alloc(4096),
        );
      };
      const beside = read([bytes("a"), { start: bytes("c"), end: null }]);
      assert.ok(!(beside instanceof Promise));
      // The end of each range is an entry too.
      assert.equal(beside.entries, 3 + 2);
      const across = await read([bytes("a"), bytes("b"), { start: bytes("a"), end: null }], true);
      assert.equal(across.entries, 4 + 3);
      assert.equal((await read([bytes("b")])).entries, 1);
    },
    { familyOptions: { write: { hasVersions: true } } },
  ));

test("an MVCC cursor that is aimed at a deleted range does not see its rows", () =>
  withDatabase(async (database) => {
    const readTs = Buffer.of(0, 0, 0, 0, 0, 0, 0, 9);
    await write(database, version("a"), version("b"), version("c"));
    await write(database, removeRange("zb", "zc"));
    const cursor = database.iterate("default", {
      ...range("za", "zb"),
      reverse: false,
      snapshot: null,
      readTs,
    });
    assert.deepEqual([await cursor.next(), String(cursor.copyKey())], [true, "a"]);
    cursor.aim({ ...range("zb", "zd"), keysOnly: true, rowsWanted: 9, readTs });
    assert.deepEqual([await cursor.next(), String(cursor.copyKey())], [true, "c"]);
    cursor.close();
  }));
