import assert from "node:assert/strict";
import { test } from "node:test";
import { ConcurrencyLimit, PerClientLimit } from "./concurrency-limit.ts";

test("one cannot take all places, and what it leaves is there for it again", () => {
  let inside = 0;
  const gauge = {
    set(value: number) {
      inside = value;
    },
  };
  const limit = new PerClientLimit(new ConcurrencyLimit(3, gauge), 2);
  assert.equal(limit.enter("a"), "entered");
  assert.equal(limit.enter("a"), "entered");
  assert.equal(limit.enter("a"), "no-share");
  assert.equal(limit.enter("b"), "entered");
  assert.equal(limit.enter("c"), "full");
  assert.equal(inside, 3);
  limit.leave("a");
  assert.equal(limit.enter("a"), "entered");
  for (const who of ["a", "a", "b"]) limit.leave(who);
  assert.equal(inside, 0);
  assert.throws(() => limit.leave("a"), { name: "AssertionError" });
});
