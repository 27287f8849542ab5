import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTime } from "@sampan/env/parse/time";
import { createFormats } from "./format.ts";

// In St. John's, this is in the hour that the end of daylight saving repeats.
const nowMs = Date.UTC(2026, 10, 1, 4, 0, 26, 40);

function pasted(text: string): number {
  const time = parseTime(text, { nowMs });
  assert.ok(time.ok && !time.value.lacksZone, text);
  return time.value.ms;
}

for (const language of ["en", "zh-CN"]) {
  test(`a time in ${language} means the same moment in a command`, () => {
    for (const zone of ["UTC", "Asia/Shanghai", "Asia/Kathmandu", "America/St_Johns"]) {
      process.env["TZ"] = zone;
      const { dateTime, exactTime } = createFormats(language);
      for (let hours = 0; hours < 24; hours += 1) {
        const ms = nowMs + hours * 3_600_000;
        assert.equal(pasted(exactTime(new Date(ms))), ms);
        assert.equal(pasted(dateTime(new Date(ms))), ms - 40);
      }
    }
  });

  test(`an age in ${language} means the same moment in a command`, () => {
    const { relative } = createFormats(language);
    for (const minutes of [1, 60, 1440, 30 * 1440, 365 * 1440]) {
      for (const count of [-2, -1, 0, 1, 2]) {
        const ms = nowMs + count * minutes * 60_000;
        assert.equal(pasted(relative(new Date(ms), new Date(nowMs))), ms);
      }
    }
  });
}
