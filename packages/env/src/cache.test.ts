import assert from "node:assert/strict";
import { test } from "node:test";
import { BoundedCache } from "./cache.ts";
import { createSimulatedWorld } from "./simulated/index.ts";

test("a full cache evicts what was used least recently, and a peek keeps the order", () => {
  const evicted: string[] = [];
  const cache = new BoundedCache<string, number>({
    max: 2,
    onEvict: (_, key) => evicted.push(key),
  });
  cache.set("a", 1);
  cache.set("b", 2);
  cache.get("a");
  cache.peek("b");
  cache.set("c", 3);
  cache.set("c", 4);
  assert.deepEqual(Object.fromEntries(cache.entries()), { a: 1, c: 4 });
  cache.delete("a");
  assert.deepEqual(evicted, ["b"]);
});

test("a value that is too large is not kept, and the value that it replaces is gone", () => {
  const cache = new BoundedCache<string, string>({ max: 4, sizeOf: (text) => text.length });
  cache.set("empty", "");
  cache.set("a", "old");
  cache.set("a", "too large");
  assert.deepEqual(cache.entries(), [["empty", ""]]);
});

test("entries expire on the given clock, also if they are in use", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const cache = new BoundedCache<string, number>({ max: 9, clock, ttlMs: 100 });
  cache.set("short", 1);
  cache.set("long", 2, 500);
  await world.drive(clock.sleep(60));
  assert.equal(cache.get("short"), 1);
  await world.drive(clock.sleep(60));
  assert.deepEqual(
    [cache.has("short"), cache.get("short"), cache.get("long")],
    [false, undefined, 2],
  );
});

test("expired entries are freed without being read", async () => {
  const world = createSimulatedWorld(1);
  const cache = new BoundedCache<number, number>({ max: 9, clock: world.env.clock, ttlMs: 10 });
  for (let key = 0; key < 5; key++) {
    cache.set(key, key);
    await world.drive(world.env.clock.sleep(20));
  }
  assert.equal(cache.size, 1);
});
