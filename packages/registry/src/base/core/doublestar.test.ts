// Tests which names each pattern matches. The table was checked against Harbor's matcher.

import assert from "node:assert/strict";
import test from "node:test";
import { matchesPattern, parsePattern } from "./doublestar.ts";

function check(pattern: string, fitting: readonly string[], others: readonly string[]): void {
  test(`${pattern} fits what it says`, () => {
    const parsed = parsePattern(pattern);
    assert.ok(parsed.ok, parsed.ok ? "" : parsed.error);
    const names = [...fitting, ...others];
    const found = names.filter((name) => matchesPattern(parsed.value, name));
    assert.deepEqual(found, fitting);
  });
}

check("**", ["a", "a/b", "a/b/c"], []);
check("*", ["a", "1.2.3"], ["a/b"]);
check("v*", ["v", "v1", "v1.2"], ["1", "av", "v/1"]);
check("release-**", ["release-1.10"], ["1.10", "release-1/2"]);
check("a/**", ["a/b", "a/b/c"], ["a", "b/a"]);
check("a/**/d", ["a/d", "a/b/d", "a/b/c/d"], ["a", "a/b", "d"]);
check("**/d", ["d", "a/d", "a/b/d"], ["ad", "a/bd"]);
check("?.?", ["1.2"], ["1.", "10.2", "1/2"]);
check("[0-9]*", ["1", "9a"], ["a", ""]);
check("[^0-9a]", ["b", "-"], ["1", "a", "/"]);
check("{v1,v2*}", ["v1", "v2", "v2.1"], ["v1.1", "v3"]);
check("a{,-{b,c}}", ["a", "a-b", "a-c"], ["a-", "a-d"]);
check("a\\*", ["a*"], ["ab", "a\\*"]);
check("[a\\-c]", ["a", "-", "c"], ["b"]);

for (const pattern of ["[", "[]", "[a", "{a", "a\\", "[a-]", "{a,b}".repeat(7), "a".repeat(256)]) {
  test(`${pattern.slice(0, 20)} is refused`, () => {
    assert.equal(parsePattern(pattern).ok, false);
  });
}

test("braces do not multiply a long pattern", () => {
  assert.equal(parsePattern(`${"{a,b}".repeat(6)}${"?*".repeat(100)}`).ok, false);
  assert.ok(parsePattern(`release-{${"1.10,".repeat(40)}}`).ok);
});

test("a pattern made to be slow is not", () => {
  const parsed = parsePattern(`${"*a".repeat(120)}b`);
  assert.ok(parsed.ok);
  const started = process.cpuUsage().user;
  assert.equal(matchesPattern(parsed.value, "a".repeat(255)), false);
  // Backtracking would take exponential time; this takes about a millisecond.
  assert.ok(process.cpuUsage().user - started < 1_000_000);
});
