import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestTerminal } from "../testing/terminal.ts";
import { parseWantedTime, rangeJson } from "./log-times.ts";

const parse = (text: string) => parseWantedTime(text, createTestTerminal());
const to = BigInt(Date.UTC(2026, 0, 31, 7)) << 18n;

test("--to takes a time with or without a zone, a TSO or latest", () => {
  for (const text of [
    "2026-01-31 07:00",
    "2026-01-31 08:00:00+0100",
    "2026/01/31 15:00:00.000 +08:00",
  ]) {
    assert.deepEqual(parse(text), { to, isTimeOfDay: true });
  }
  assert.deepEqual(parse(` ${to}\n`), { to });
  assert.deepEqual(parse("Latest"), { to: "latest" });
  for (const text of ["", "1769842800", "01/02/2026", "08:00", "2026-02-30"]) {
    assert.throws(() => parse(text), /expected a time such as/);
  }
});

test("--to takes an age", (context) => {
  context.mock.method(Date, "now", () => Date.UTC(2026, 0, 31, 7, 10));
  assert.deepEqual(parse("10m ago"), { to, isTimeOfDay: true });
});

test("both printed ends of a range are inside it", () => {
  for (const end of [to + 2n, to + 9_999_999n]) {
    for (const text of Object.values(rangeJson({ from: to + 1n, to: end }))) {
      const read = BigInt(parse(text).to);
      assert.ok(to < read && read <= end, text);
    }
  }
});
