import { equal } from "node:assert/strict";
import { test } from "node:test";
import { effectiveStatus, parseAnnouncedWait } from "./announced-wait.ts";

const date = "Wed, 21 Oct 2015 07:28:00 GMT";
const nowMs = Date.parse(date);
const inSeconds = (seconds: number) => String(nowMs / 1000 + seconds);

function headOf(status: number, headers: Record<string, string>) {
  return { status, header: (name: string) => headers[name] ?? null };
}

test("a wait is read from Retry-After, or from a quota that is used up", () => {
  const cases: [number, Record<string, string>, number | null][] = [
    [503, { "retry-after": "30" }, 30],
    [429, { "retry-after": "0" }, 0],
    [429, { "retry-after": "Wed, 21 Oct 2015 07:28:09 GMT" }, 9],
    [429, { "retry-after": "Wed, 21 Oct 2015 07:27:00 GMT" }, 0],
    [429, { "retry-after": inSeconds(40) }, 40],
    [429, { "retry-after": "7", ratelimit: '"api";r=0;t=55' }, 7],
    [429, { "retry-after": "soon", ratelimit: '"api";r=0;t=55' }, 55],
    [429, { ratelimit: '"day";r=9;t=900, "hour";t=80;r=0, "a;r=0;t=99,";r=0;t=5' }, 80],
    [429, { ratelimit: '"api";r=0;t=0' }, 1],
    [429, { ratelimit: "limit=5, remaining=0, reset=12" }, 12],
    [429, { "ratelimit-reset": "12" }, 12],
    [429, { "x-ratelimit-reset": "1.5" }, 1.5],
    [429, { "x-ratelimit-reset": `${inSeconds(20)}000` }, 20],
    [403, { "x-ratelimit-remaining": "0", "x-ratelimit-reset": inSeconds(600) }, 600],
    [429, { "retry-after": "999999999" }, 3_600],
    [429, { "x-ratelimit-reset": "9".repeat(20) }, 3_600],
    [403, { "x-ratelimit-remaining": "59", "x-ratelimit-reset": inSeconds(600) }, null],
    [503, { "x-ratelimit-reset": "12" }, null],
    [200, { ratelimit: '"api";r=0;t=55' }, null],
    [429, { "ratelimit-remaining": "0;w=21600" }, null],
    [429, { "retry-after": "-1", ratelimit: '"api";r=0;t=1e9' }, null],
  ];
  for (const [status, headers, seconds] of cases) {
    const expected = seconds === null ? null : seconds * 1000;
    // The Date header wins over a wrong clock.
    equal(
      parseAnnouncedWait(headOf(status, { ...headers, date }), 0),
      expected,
      JSON.stringify(headers),
    );
    equal(parseAnnouncedWait(headOf(status, headers), nowMs), expected, JSON.stringify(headers));
  }
});

test("a 403 is a rate limit only if it announces a wait", () => {
  const quota = (left: string) => ({
    "x-ratelimit-remaining": left,
    "x-ratelimit-reset": inSeconds(9),
  });
  equal(effectiveStatus(headOf(403, quota("0"))), 429);
  equal(effectiveStatus(headOf(403, quota("1"))), 403);
});
