import assert from "node:assert/strict";
import { test } from "node:test";
import { LogBatch, tablePrefix } from "./log-batch.ts";

test("a meta key's value is logged at its commit, and apart if BR could not parse it inline", () => {
  const sectionsOf = (key: Buffer, bytes: number) => {
    const batch = new LogBatch(() => 1);
    batch.add({ key, startTs: 5n, commitTs: 9n, value: Buffer.alloc(bytes) });
    return batch.sections.map(({ family, minTs }) => `${family} ${minTs}`);
  };
  assert.deepEqual(sectionsOf(tablePrefix(1n), 255), ["write 9"]);
  assert.deepEqual(sectionsOf(tablePrefix(1n), 256), ["default 5", "write 9"]);
  assert.deepEqual(sectionsOf(Buffer.from("mDBs"), 100), ["write 9"]);
  assert.deepEqual(sectionsOf(Buffer.from("mDBs"), 254), ["default 9", "write 9"]);
});
