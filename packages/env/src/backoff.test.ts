import assert from "node:assert/strict";
import { test } from "node:test";
import { backoffMs } from "./backoff.ts";

test("a backoff doubles up to its limit, however many attempts fail", () => {
  const delays = [0, 1, 2, 3, 5_000].map((n) => backoffMs({ firstMs: 100, maxMs: 500 }, n));
  assert.deepEqual(delays, [100, 200, 400, 500, 500]);
  assert.equal(backoffMs({ firstMs: 0, maxMs: 500 }, 5_000), 0);
});

test("jitter shortens a delay by at most its share", () => {
  const range = (jitter: number) =>
    [0, 1].map((fraction) => backoffMs({ firstMs: 100, maxMs: 400, jitter }, 9, fraction));
  assert.deepEqual(range(1), [0, 400]);
  assert.deepEqual(range(0.5), [200, 400]);
});
