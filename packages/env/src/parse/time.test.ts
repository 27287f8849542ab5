import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTime, type RelativeTimeOptions } from "./time.ts";

const nowMs = Date.UTC(2026, 0, 31, 8);
const dayMs = 86_400_000;

function read(text: string, options: Partial<RelativeTimeOptions> = {}) {
  const time = parseTime(text, { nowMs, ...options });
  assert.ok(time.ok, text);
  return [time.value.ms - nowMs, time.value.lacksZone === true];
}

test("the times in logs, findings and tables are read with their zones", () => {
  for (const text of [
    '"2026-01-31T08:00:00.000Z",',
    "[2026-01-31 16:00:00.000 +0800]",
    "2026-01-31 08:00:00.000 +0000 UTC",
    "2026-01-31 at 08:00 UTC.",
    "Jan 31 08:00:00 2026 GMT",
    "Sat, 31 Jan 2026 08:00:00 GMT",
    "Sat Jan 31 2026 09:00:00 GMT+0100 (Central European Standard Time)",
    "2026-01-31T09:00+01:00[Europe/Paris]",
    "20260131T080000Z",
    `@${nowMs / 1000}`,
    `@${nowMs}`,
    `${(BigInt(nowMs) << 18n) + 5n}`,
  ]) {
    assert.deepEqual(read(text), [0, false], text);
  }
});

test("a time of day without a zone is UTC, and is marked", () => {
  for (const text of [
    "2026-01-31 08:00",
    "2026/01/31T08:00:00.000",
    "20260131T080000",
    "Jan 31, 2026, 8:00:00\u202fAM",
    "Sat Jan 31 08:00:00 2026",
    "2026年1月31日 08:00:00",
  ]) {
    assert.deepEqual(read(text), [0, true], text);
  }
  assert.deepEqual(read("2026-01-31"), [-dayMs / 3, false]);
});

test("only a bare duration takes its direction from the caller", () => {
  for (const direction of ["past", "future"] as const) {
    const days = {
      now: 0,
      "2d ago": -2,
      "in 2d": 2,
      "2 天后": 2,
      "2 months ago": -60,
      "1年前": -365,
    };
    for (const [text, count] of Object.entries({ ...days, "2d": direction === "past" ? -2 : 2 }))
      assert.deepEqual(read(text, { direction }), [count * dayMs, false], text);
  }
});

test("text that names no single moment is refused", () => {
  for (const text of ["", "2", "2y", "yesterday", "in 2h ago", "2020-02-30", "01/02/2026", "08:00"])
    assert.equal(parseTime(text, { nowMs }).ok, false, text);
  assert.equal(parseTime("2h ago").ok, false);
});
