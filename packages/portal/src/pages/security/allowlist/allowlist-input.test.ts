import assert from "node:assert/strict";
import { test } from "node:test";
import { dayOf, endOfDay } from "./allowlist-input.ts";

test("an allowlist expires in the last second of the chosen day", () => {
  const end = endOfDay("2031-02-28") ?? 0;
  assert.deepEqual([dayOf(end), dayOf(end + 1)], ["2031-02-28", "2031-03-01"]);
  assert.deepEqual([endOfDay(""), dayOf(null)], [null, ""]);
});
