import assert from "node:assert/strict";
import { test } from "node:test";
import { RepairRetries, waitingMax } from "./retries.core.ts";

function failDue(retries: RepairRetries, keys: readonly string[], nowMs: number): number {
  const due = keys.filter((key) => retries.visit(key, nowMs));
  for (const key of due) retries.noteAttempt(key, false, nowMs);
  retries.endRound(nowMs);
  return due.length;
}

test("the wait doubles up to an hour, and starts again for new damage", () => {
  const retries = new RepairRetries();
  const seconds = Array.from({ length: 1_300 }, (_, step) => 10 * step);
  const attempts = seconds.filter((second) => failDue(retries, ["a"], 1000 * second) > 0);
  assert.deepEqual(attempts, [0, 10, 30, 70, 150, 310, 630, 1270, 2550, 5110, 8710, 12_310]);
  failDue(retries, [], 13_000_000);
  assert.equal(failDue(retries, ["a"], 13_000_000), 1);
});

test("content beyond the limit is attempted once an hour", () => {
  const retries = new RepairRetries();
  const keys = Array.from({ length: waitingMax + 5 }, (_, at) => String(at));
  const counts = [0, 1, 3_600_000, 3_600_001, 3_600_002].map((ms) => failDue(retries, keys, ms));
  assert.deepEqual(counts, [waitingMax + 5, 0, waitingMax, 5, 0]);
});
