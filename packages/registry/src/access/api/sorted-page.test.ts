// `sortedPage` is compared with sorting the whole list.

import assert from "node:assert/strict";
import test from "node:test";
import { sortedPage } from "./sorted-page.ts";

interface Item {
  readonly key: number;
  readonly index: number;
}

const byKey = (a: Item, b: Item): number => a.key - b.key;

function listOf(length: number, keyOf: (index: number) => number) {
  const items = Array.from({ length }, (_, index) => ({ key: keyOf(index), index }));
  const list = {
    passes: 0,
    sorted: items.toSorted(byKey),
    async *scan(): AsyncGenerator<readonly Item[]> {
      list.passes += 1;
      for (let start = 0; start < length; start += 37) yield items.slice(start, start + 37);
    },
  };
  return list;
}

const shapes: Readonly<Record<string, (index: number) => number>> = {
  ascending: (index) => index,
  descending: (index) => -index,
  equal: () => 0,
  scattered: (index) => (index * 7919) % 101,
  "sampled too high": (index) => (index % 2 === 0 ? 1_000 + index : index),
  "sampled too low": (index) => (index % 2 === 0 ? index : 1_000 + index),
};

for (const [shape, keyOf] of Object.entries(shapes)) {
  test(`every page of a list is right: ${shape}`, async () => {
    const { scan, sorted } = listOf(300, keyOf);
    for (const limit of [1, 7, 50]) {
      for (let skip = 0; skip <= 310; skip += limit) {
        const page = await sortedPage(scan, byKey, { skip, limit }, 16);
        assert.deepEqual(page, { items: sorted.slice(skip, skip + limit), total: 300 }, `${skip}`);
      }
    }
  });
}

test("the first page takes one pass, and a page far beyond the window takes two", async () => {
  const list = listOf(20_000, (index) => -index);
  await sortedPage(list.scan, byKey, { skip: 0, limit: 10 }, 500);
  assert.equal(list.passes, 1);
  await sortedPage(list.scan, byKey, { skip: 19_000, limit: 10 }, 500);
  assert.equal(list.passes, 3);
});
