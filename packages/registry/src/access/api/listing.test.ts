// Which queries the store answers directly, and which need a scan.

import assert from "node:assert/strict";
import test from "node:test";
import { type Listing, listed, type StorePage } from "./listing.ts";

interface Item {
  readonly name: string;
  readonly size: number;
}

/** Returns `count` items in name order, and records the requests to the store. */
function listingOf(count: number): { listing: Listing<Item>; asked: StorePage[] } {
  const items = Array.from({ length: count }, (_, index) => {
    return { name: `i${String(index).padStart(5, "0")}`, size: (index * 7) % count };
  });
  const asked: StorePage[] = [];
  const listing: Listing<Item> = {
    order: "name",
    searched: "name",
    sorts: { name: ({ name }) => name, size: ({ size }) => size },
    fields: ["size"],
    filtered: (some) => some.map(({ name, size }) => ({ name, size: String(size) })),
    page: async (page) => {
      asked.push(page);
      const found = items.filter(({ name }) => page.part === null || name.includes(page.part));
      return { items: found.slice(page.skip, page.skip + page.limit), total: found.length };
    },
  };
  return { listing, asked };
}

type Query = Parameters<typeof listed>[1];

function check(sentence: string, count: number, query: Partial<Query>, expected: string): void {
  test(sentence, async () => {
    const { listing, asked } = listingOf(count);
    const page = await listed(listing, { page: 1, page_size: 3, ...query });
    const names = page.ok ? page.value.items.map(({ name }) => Number(name.slice(1))) : [];
    const read = asked.reduce((sum, { limit }) => sum + limit, 0);
    const shown = page.ok ? `${names.join(" ")} of ${page.value.total}` : `${page.error.status}`;
    assert.equal(`${shown}, ${read} read`, expected);
  });
}

check(
  "a page is asked of the store alone",
  50_000,
  { page: 9_001 },
  "27000 27001 27002 of 50000, 3 read",
);
check("backwards too", 50_000, { sort: "-name", page: 2 }, "49996 49995 49994 of 50000, 3 read");
check("the last page backwards is what is left", 7, { sort: "-name", page: 3 }, "0 of 7, 1 read");
check("behind the last page there is nothing", 7, { page: 4 }, " of 7, 3 read");
check("behind the first backwards neither", 7, { sort: "-name", page: 4 }, " of 7, 0 read");
check(
  "a part of the name is searched by the store",
  50_000,
  { q: "name=~499" },
  "499 1499 2499 of 200, 3 read",
);
check("a list is sorted by any field", 10, { sort: "-size,name" }, "7 4 1 of 10, 1000 read");
check("and filtered by any field", 10, { q: "size=[3~5]" }, "2 5 9 of 3, 1000 read");
check(
  "the store narrows a sorted search",
  50_000,
  { q: "name=~499", sort: "-size" },
  "49999 49998 49997 of 200, 1000 read",
);
check("a long list is sorted too", 10_001, { sort: "size" }, "0 5715 1429 of 10001, 11000 read");
check("a name is found in a long list", 50_000, { q: "name=i00007" }, "7 of 1, 1000 read");
check("a search ignores case", 2_000, { q: "name=~I0199" }, "1990 1991 1992 of 10, 2000 read");
check("an unknown sort key is ignored", 10, { sort: "colour,-Name" }, "9 8 7 of 10, 3 read");
check("an unknown filter field is an error", 10, { q: "colour=red" }, "400, 0 read");
