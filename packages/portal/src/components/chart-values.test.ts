// Tests the labels of charts, and which points get a dot.

import assert from "node:assert/strict";
import test from "node:test";
import { createChartFormats, isolatedPoints } from "./chart-values.ts";

test("a value is shown in its unit and language, and a small one is not rounded to zero", () => {
  const cases = [
    ["en", "per-second", 1 / 7200, "0.00014/s"],
    ["en", "per-second", 1234.56, "1,234.6/s"],
    ["zh-CN", "bytes-per-second", 1536, "1.5 KiB/秒"],
    ["en", "seconds", 0.00125, "1.25 ms"],
    ["zh-CN", "seconds", 2, "2秒"],
    ["en", "count", 0, "0"],
  ] as const;
  for (const [language, unit, value, text] of cases) {
    assert.equal(createChartFormats(language, unit).value(value), text);
  }
});

test("only a value between two gaps gets a dot", () => {
  assert.deepEqual(isolatedPoints([0, null, 1, 2, null, 3, null, 4]), [0, 5, 7]);
});
