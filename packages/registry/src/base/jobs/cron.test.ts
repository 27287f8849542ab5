// Tests the cron expressions that Harbor's clients send, and their next run times.

import assert from "node:assert/strict";
import test from "node:test";
import { parseCron } from "./cron.ts";

// A Thursday.
const nowMs = Date.parse("2026-12-17T06:30:15.250Z");

function check(text: string, expected: string | null): void {
  test(`${text} comes next at ${expected}`, () => {
    const parsed = parseCron(text);
    assert.ok(parsed.ok, "not understood");
    const nextMs = parsed.value.next(nowMs);
    assert.equal(nextMs === null ? null : new Date(nextMs).toISOString(), expected);
  });
}

check("0 0 * * * *", "2026-12-17T07:00:00.000Z");
check("0 0 0 * * *", "2026-12-18T00:00:00.000Z");
check("0 0 0 * * 0", "2026-12-20T00:00:00.000Z");
check("0 */15 * * * *", "2026-12-17T06:45:00.000Z");
check("0 30 6 * * *", "2026-12-18T06:30:00.000Z");
check("0 0 2 1 1 ?", "2027-01-01T02:00:00.000Z");
check("0 0 2 ? * MON-FRI", "2026-12-18T02:00:00.000Z");
// As in cron, either the day of the month or the day of the week may match.
check("0 0 0 31 * 6", "2026-12-19T00:00:00.000Z");
check("0 0 0 30 2 *", null);

check("0 0/15 * * * *", "2026-12-17T06:45:00.000Z");
check("0 0 1/6 * * *", "2026-12-17T07:00:00.000Z");
check("0 0 0 1 FEB/3 ?", "2027-02-01T00:00:00.000Z");
// The week ends on Saturday, so this step does not reach Sunday.
check("0 0 0 ? * WED/4", "2026-12-23T00:00:00.000Z");
check("0 */90 ?/2 * * *", "2026-12-17T08:00:00.000Z");
check("0 0 0 */45 * *", "2027-01-01T00:00:00.000Z");
// Unlike in Harbor, a step of 1 is no wildcard: stored schedules must keep their days.
check("0 0 0 */1 * 1", "2026-12-18T00:00:00.000Z");
check("0 0 0 1 * */1", "2026-12-18T00:00:00.000Z");
check("0 5,40, * * * *", "2026-12-17T06:40:00.000Z");

check("30 2 * * *", "2026-12-18T02:30:00.000Z");
check("* * * * *", "2026-12-17T06:31:00.000Z");
check(" 0\t2 * * mon-fri\n", "2026-12-18T02:00:00.000Z");
check("0 0 * * 7", "2026-12-20T00:00:00.000Z");
check("@hourly", "2026-12-17T07:00:00.000Z");
check("@daily", "2026-12-18T00:00:00.000Z");
check("@Weekly", "2026-12-20T00:00:00.000Z");
check("@monthly", "2027-01-01T00:00:00.000Z");
check("@yearly", "2027-01-01T00:00:00.000Z");

const refused = [
  "",
  "0 * * *",
  "0 24 * * *",
  "5 0 0 * * *",
  "* 0 0 * * *",
  "0 61 * * * *",
  "0 0 0 * * MOON",
  "0 0/0 * * * *",
  "0 60/5 * * * *",
  "0 , * * * *",
  "@reboot",
  "@every 1h",
  "@daily 5",
  "0 0 0 * * * 2027",
  `0 ${"1,".repeat(200)}1 * * * *`,
];
for (const text of refused) {
  test(`${JSON.stringify(text.slice(0, 20))} is refused with a sentence`, () => {
    const parsed = parseCron(text);
    assert.ok(!parsed.ok);
    assert.match(parsed.error, /cron expression/);
  });
}

test("a moment is not its own successor", () => {
  const parsed = parseCron("0 0 * * * *");
  assert.ok(parsed.ok);
  const hourMs = Date.parse("2026-12-17T07:00:00.000Z");
  assert.equal(parsed.value.next(hourMs), hourMs + 3_600_000);
  assert.equal(parsed.value.next(hourMs - 1), hourMs);
});

test("a time zone prefix is accepted only if it names UTC", () => {
  const utc = parseCron("CRON_TZ=Etc/UTC 0 2 * * *");
  assert.equal(utc.ok && utc.value.text, "0 0 2 * * *");
  for (const text of ["CRON_TZ=Europe/Berlin 0 2 * * *", "TZ=Asia/Tokyo @daily"]) {
    const parsed = parseCron(text);
    assert.match(parsed.ok ? "" : parsed.error, /schedules run in UTC/, text);
  }
});
