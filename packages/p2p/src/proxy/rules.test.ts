import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { matchesRule, parseProxyRule } from "./rules.ts";

test("a rule matches the scheme, the host and the path separately", () => {
  const cases = [
    ["a.example", "https://a.example:8443/x?y", true],
    [" HTTP://A.example:80/d/ ", "http://a.example/d/e/f", true],
    ["http://a.example", "https://a.example/", false],
    ["a.example:81", "http://a.example/", false],
    ["a.example/d/", "http://a.example/d/../secret", false],
    ["a.example", "http://a.example.b.example/", false],
    ["*.example/*.tar", "http://a.b.example/d/x.tar?v=1", true],
    ["*.example/*.tar", "http://other/a.example/x.tar", false],
    ["*.example/*.tar", "http://a.example/x?.tar", false],
    ["*/*/blobs/sha256:*", "http://[::1]:5000/v2/a/blobs/sha256:00", true],
    ["a.example/ab*bc", "http://a.example/abc", false],
    ["bücher.example/é", "http://bücher.example/é", true],
  ] as const;
  for (const [text, url, matches] of cases) {
    const rule = parseProxyRule(text);
    ok(rule.ok, text);
    equal(matchesRule(rule.value, new URL(url)), matches, `${text} ${url}`);
  }
});

test("an invalid rule is refused", () => {
  for (const text of ["", "/d/", "ftp://a", "a/b?c", "a/.*\\.tar$", "a*b/", "a:0", "me@a", "*."]) {
    equal(parseProxyRule(text).ok, false, text);
  }
});

test("Dragonfly's regular expression is refused with advice", () => {
  for (const text of ["blobs/sha256.*", "a.example/v2/.*/blobs/sha256.+", ".*example.com/"]) {
    const rule = parseProxyRule(text);
    ok(!rule.ok && rule.error.includes("use sampan agent setup"), text);
  }
  ok(parseProxyRule("a.example/model.*").ok);
});
