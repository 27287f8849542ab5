import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { PendingList } from "./pending-list.ts";

for (const order of ["abc", "acb", "bac", "bca", "cab", "cba"]) {
  test(`the list agrees with a set when items leave in the order ${order}`, () => {
    const list = new PendingList<{ name: string }>();
    for (let round = 0; round < 2; round++) {
      const left = new Set("abc");
      const added = [...left].map((name) => ({ name, link: list.add({ name }) }));
      added.sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
      for (const { link, name } of added) {
        deepEqual([list.remove(link), list.remove(link)], [true, false]);
        deepEqual(link, { item: null, previous: null, next: null });
        left.delete(name);
        deepEqual(
          list.items().map((item) => item.name),
          [...left],
        );
        equal(list.isEmpty, left.size === 0);
      }
    }
  });
}
