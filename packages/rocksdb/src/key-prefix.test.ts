// Bloom filters on keys without their timestamps save reads, and never change a result.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Bounds, Database } from "./database.ts";
import { openIn, withDirectory, write } from "./testing/world.ts";

const filtered = { hasVersions: true };
const latin1 = (text: string) => Buffer.from(text, "latin1");
const putKey = (key: string) =>
  ({ type: "put", family: 0, key: latin1(key), value: latin1(key) }) as const;
/** A key of nine digits, in the memcomparable encoding. */
function prefixOf(index: number): string {
  const digits = String(index).padStart(9, "0");
  return `z${digits.slice(0, 8)}\xff${digits.slice(8)}${"\0".repeat(7)}\xf8`;
}
const versionsOf = (index: number): Bounds => ({
  lower: latin1(`${prefixOf(index)}${"\0".repeat(8)}`),
  upper: latin1(`${prefixOf(index)}${"\xff".repeat(8)}\0`),
});

test("a seek for a key that a file lacks reads none of the file's rows", () =>
  withDirectory(async (directory) => {
    const database = await openIn(directory, filtered);
    await write(
      database,
      ...Array.from({ length: 200 }, (_, at) => putKey(`${prefixOf(2 * at)}12345678`)),
    );
    await database.close();
    const cold = await openIn(directory, filtered);
    const missing = Array.from({ length: 200 }, (_, at) =>
      cold.first("default", versionsOf(2 * at + 1), null),
    );
    // A Bloom filter errs for one key in a hundred, and the first such read caches the rows.
    const present = cold.first("default", versionsOf(8), null);
    assert.deepEqual(missing.slice(0, 5), [null, null, null, null, null]);
    assert.ok((await Promise.all(missing)).every((row) => row === null));
    assert.deepEqual((await present)?.key, latin1(`${prefixOf(8)}12345678`));
    await cold.close();
  }));

test("keys of any shape are found in files with and without the filters, by either reader", () =>
  withDirectory(async (directory) => {
    const suffixes = ["", "\x01", "12345678", "12345678\0", "\xff"];
    const keys: string[] = [];
    const check = async (database: Database) => {
      const sorted = keys.toSorted();
      for (const key of sorted)
        assert.deepEqual(await database.get("default", latin1(key), null), latin1(key));
      const bounds = Array.from({ length: 42 }, (_, index) => versionsOf(index));
      for (const { lower, upper } of [
        ...bounds,
        ...bounds.map(({ lower }) => ({ lower, upper: latin1("{") })),
      ]) {
        const expected = sorted
          .map(latin1)
          .filter((key) => key.compare(lower) >= 0 && key.compare(upper) < 0);
        assert.deepEqual(
          (await database.first("default", { lower, upper }, null))?.key,
          expected[0],
        );
        for (const reverse of [false, true]) {
          const cursor = database.iterate("default", { lower, upper, reverse, snapshot: null });
          const found: Buffer[] = [];
          while (await cursor.next()) found.push(cursor.copyKey());
          cursor.close();
          assert.deepEqual(reverse ? found.reverse() : found, expected);
        }
      }
    };
    for (const [round, hasVersions] of [false, true, true, false].entries()) {
      const database = await openIn(directory, { hasVersions });
      const added = Array.from(
        { length: 8 },
        (_, at) => `${prefixOf(5 * at + round)}${suffixes[at % 5]}`,
      );
      added.push("z".repeat(round), prefixOf(10 * round).slice(0, 12));
      keys.push(...added);
      await write(database, ...added.map(putKey));
      await check(database);
      await database.close();
    }
  }));
