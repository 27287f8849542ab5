import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { LRUCache } from "lru-cache";
import { atMost } from "./cache-limit.ts";

test("a full cache evicts the entry that was used least recently", () => {
  const cache = new LRUCache<string, number>(atMost(2));
  cache.set("a", 1).set("b", 2).get("a");
  cache.set("c", 3);
  deepEqual([...cache.keys()], ["c", "a"]);
});
