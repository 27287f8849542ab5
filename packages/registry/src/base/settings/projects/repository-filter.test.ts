import assert from "node:assert/strict";
import test from "node:test";
import { filterChangeProblem, parseRepositoryFilter } from "./repository-filter.ts";

const filter = (text: string, kind = "doublestar") => ({
  proxy_cache_filter_pattern: text,
  proxy_cache_filter_kind: kind,
});

test("a new filter that can match no repository is refused", () => {
  assert.match(filterChangeProblem({}, filter("library/.*")) ?? "", /use "library\/\*\*"/);
  assert.match(filterChangeProblem({}, filter("library/*", "regex")) ?? "", /use "library\/\.\*"/);
  for (const text of ["Library/.*", "/library/.*/", "library/alpine:3", "a, b", "{a,b}/.*"]) {
    assert.notEqual(filterChangeProblem({}, filter(text, "regex")), null, text);
  }
  for (const text of ["^library/.*$", "(?:a|b)/[^/]+", "a\\d{1,3}\\S*", "[A-Za-z]+/x"]) {
    assert.equal(filterChangeProblem({}, filter(text, "regex")), null, text);
  }
  const change = { proxy_cache_filter_kind: "doublestar" };
  assert.notEqual(filterChangeProblem(filter("library/.*", "regex"), change), null);
});

test("a stored filter with a wrong alternative keeps serving, and blocks no other change", () => {
  const stored = filter("{library/*,Acme/*}");
  const parsed = parseRepositoryFilter(stored);
  assert.ok(parsed.ok && parsed.value("library/alpine"));
  assert.equal(filterChangeProblem(stored, { ...stored, auto_scan: "true" }), null);
});

test("a new expression has Go's syntax, and a stored one keeps its meaning", () => {
  const matches = (text: string) => {
    const parsed = parseRepositoryFilter(filter(text, "regex"));
    return parsed.ok && parsed.value("a/b");
  };
  for (const text of [
    "[[:alpha:]]/\\pL",
    "(?i)A/B",
    "\\A\\Qa/b\\E\\z",
    "(?P<x>a)/b",
    "(?s)\\x{61}/b",
  ]) {
    assert.deepEqual(
      [filterChangeProblem({}, filter(text, "regex")), matches(text)],
      [null, true],
      text,
    );
  }
  for (const text of ["\\u0061/b", "[^]/b", "\\a/b"]) {
    assert.notEqual(filterChangeProblem({}, filter(text, "regex")), null, text);
    assert.ok(matches(text), text);
  }
});
