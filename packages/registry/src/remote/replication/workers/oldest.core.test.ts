import assert from "node:assert/strict";
import { test } from "node:test";
import { Oldest } from "./oldest.core.ts";

test("the oldest entries are those that a stable sort of all would put first", () => {
  const entries = Array.from({ length: 200 }, (_, id) => ({ id, ms: (id * 37 + 11) % 23 }));
  const sorted = entries.toSorted((a, b) => a.ms - b.ms);
  for (const max of [1, 7, 100, 500]) {
    const oldest = new Oldest<{ ms: number }>(max, ({ ms }) => ms);
    for (const entry of entries) oldest.add(entry);
    assert.deepEqual(oldest.list(), sorted.slice(0, max));
    assert.deepEqual([oldest.count, oldest.last], [200, entries.at(-1)]);
  }
});
