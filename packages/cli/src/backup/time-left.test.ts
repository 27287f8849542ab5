import assert from "node:assert/strict";
import { test } from "node:test";
import { createTimeLeft } from "./time-left.ts";

test("the time left follows the speed of the current phase, without what an earlier run did", () => {
  let nowMs = 0;
  const timeLeft = createTimeLeft({ monotonic: () => nowMs });
  for (const [seconds, phase, done, text] of [
    [0, "checking", 0, ""],
    [1, "checking", 100, ""],
    [5, "checking", 500, ", about 5 s left"],
    [10, "writing", 500, ""],
    [20, "writing", 501, ", about 1 h 23 min left"],
    [70, "writing", 600, ", about 4 min left"],
    [80, "writing", 1_200, ""],
  ] as const) {
    nowMs = 1_000 * seconds;
    assert.equal(timeLeft({ phase, done, total: 1_000 }), text);
  }
});
