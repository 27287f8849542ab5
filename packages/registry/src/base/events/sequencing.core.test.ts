// Tests where outbox scans start.

import assert from "node:assert/strict";
import test from "node:test";
import { bottom, lateCommitMs, raiseFloor } from "./sequencing.core.ts";

test("the floor rises to an earlier look once nothing older can come", () => {
  const first = raiseFloor(bottom, 100n, 0);
  assert.deepEqual(first, { fromTs: 0n, mark: { startTs: 100n, atMs: 0 } });
  assert.deepEqual(raiseFloor(first, 200n, lateCommitMs - 1), first);
  const raised = raiseFloor(first, 300n, lateCommitMs);
  assert.deepEqual(raised, { fromTs: 100n, mark: { startTs: 300n, atMs: lateCommitMs } });
});
