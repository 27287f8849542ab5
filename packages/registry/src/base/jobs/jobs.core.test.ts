// Tests the job queue's decisions on statuses, leases and retries.

import assert from "node:assert/strict";
import test from "node:test";
import {
  executionStatus,
  giveUpMs,
  isFinal,
  type JobStatus,
  nextFromMs,
  noTasks,
  renewMs,
  retryWaitMs,
  takeoverMs,
} from "./jobs.core.ts";

function checkStatus(tasks: readonly JobStatus[], expected: JobStatus): void {
  test(`an execution with tasks ${tasks.join(", ")} is ${expected}`, () => {
    const counts = { ...noTasks };
    for (const status of tasks) counts[status] += 1;
    assert.equal(executionStatus(counts), expected);
    assert.equal(isFinal(expected), !tasks.some((status) => !isFinal(status)));
  });
}

checkStatus(["Pending"], "Running");
checkStatus(["Success", "Error", "Running"], "Running");
checkStatus(["Success", "Error", "Stopped"], "Error");
checkStatus(["Success", "Stopped"], "Stopped");
checkStatus(["Success", "Success"], "Success");

test("an owner gives up long before another takes over", () => {
  assert.ok(renewMs * 2 < giveUpMs && giveUpMs * 2 <= takeoverMs);
});

test("each try waits longer than the one before, up to an hour", () => {
  assert.deepEqual([retryWaitMs(1, 0), retryWaitMs(1, 1)], [5_000, 10_000]);
  assert.deepEqual([retryWaitMs(2, 1), retryWaitMs(3, 1)], [20_000, 40_000]);
  assert.equal(retryWaitMs(1_000, 1), 3_600_000);
});

test("moments that went by are one, and none comes twice", () => {
  assert.equal(nextFromMs(1_000, 9_000), 9_000);
  assert.equal(nextFromMs(1_000, 900), 1_000);
});
