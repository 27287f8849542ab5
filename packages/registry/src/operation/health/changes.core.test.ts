import assert from "node:assert/strict";
import { test } from "node:test";
import { compareWithStored } from "./changes.core.ts";

test("a finding keeps its earliest start, unless that is from a clock that was not set", () => {
  const nowMs = Date.UTC(2027, 0, 1);
  const base = { check: "disk", severity: "error", object: "a", message: "", remedy: "" } as const;
  const since = (foundMs: number, storedMs: number) =>
    compareWithStored(
      [{ ...base, sinceMs: foundMs }],
      [{ ...base, sinceMs: storedMs }],
      () => false,
    ).findings[0]?.sinceMs;
  assert.deepEqual(
    [since(nowMs, 5), since(5, nowMs), since(nowMs + 1, nowMs)],
    [nowMs, nowMs, nowMs],
  );
});
