import assert from "node:assert/strict";
import { test } from "node:test";
import { QueueFloors } from "./queue-floors.ts";
import { waitingTasks } from "./records.store.ts";

test("a scan skips the tasks that have started, but no entry that may arrive late", () => {
  let monotonicMs = 0;
  const floors = new QueueFloors({ monotonic: () => monotonicMs });
  const nowMs = Date.UTC(2030, 0);
  const keyOf = (agoMs: number, task: number) =>
    waitingTasks.key({ kind: "scan", dueMs: nowMs - agoMs, task });
  const covers = (key: Uint8Array, atMs = nowMs) =>
    Buffer.compare(floors.range("scan", atMs).start, key) <= 0;

  floors.raise("scan", nowMs, keyOf(3_600_000, 7));
  assert.deepEqual([covers(keyOf(3_600_000, 6)), covers(keyOf(3_600_000, 7))], [false, true]);
  for (const first of [keyOf(0, 9), null]) {
    floors.raise("scan", nowMs, first);
    assert.deepEqual([covers(keyOf(80_000, 8)), covers(keyOf(70_000, 8))], [false, true]);
  }
  assert.ok(covers(keyOf(3_600_000, 1), nowMs - 3_600_000), "the clock was set back");
  monotonicMs = 60_000;
  assert.ok(covers(keyOf(3_600_000, 1)), "the floor has expired");
});
