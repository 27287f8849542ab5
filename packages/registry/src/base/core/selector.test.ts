import assert from "node:assert/strict";
import test from "node:test";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { rulesFor } from "../../content/immutability/immutability.core.ts";
import { doublestarProblem, patternProblem } from "./pattern-check.ts";
import { literalStart, selects } from "./selector.ts";

const tag = { kind: "tag" } as const;
const inShop = { kind: "repository", project: "shop" } as const;

test("an expression matches whole names, and a range matches only full versions", () => {
  const names = [
    "",
    ..."latest 1.2 20240101 01.2.3 1.2.3 v1.10.0 1.2.3_b-1 1.2.3-alpine 2.0.0-rc.1 V2.0.0".split(
      " ",
    ),
  ];
  const cases = {
    "semver:*": "1.2.3 v1.10.0 1.2.3_b-1 V2.0.0",
    "semver: >= v1.3, <2": "v1.10.0",
    "semver:~1.2 || 2.x": "1.2.3 1.2.3_b-1 V2.0.0",
    "semver:1.3.0 - 2.0.0": "v1.10.0 V2.0.0",
    "semver:^1.0.0-0": "1.2.3 v1.10.0 1.2.3_b-1 1.2.3-alpine",
    "semver:>=2.0.0-rc.1": "2.0.0-rc.1 V2.0.0",
    "semver:1.2.3_b-1": "1.2.3 1.2.3_b-1",
    "regex:\\d{1,2}\\.\\d|test": "1.2",
    "regex:(?i)v[[:digit:].]+": "v1.10.0 V2.0.0",
    "regex:^(?P<day>\\d{8})$": "20240101",
    "{latest,1.?}": "latest 1.2",
  };
  for (const [pattern, expected] of Object.entries(cases)) {
    assert.equal(patternProblem(pattern, tag), null);
    assert.equal(names.filter(selects({ pattern, excludes: false })).join(" "), expected, pattern);
  }
  // A backtracking engine would never finish.
  assert.ok(selects({ pattern: "regex:(a+)+b", excludes: true })("a".repeat(128)));
  assert.ok(!selects({ pattern: "regex:(", excludes: true })("a"));
});

test("a marked pattern that cannot do what was meant is refused with advice", () => {
  const cases = {
    "regex:": /nothing follows/,
    "regex:(?!dev).*": /no lookaround/,
    "regex:(abcdefghijkl){100}": /too large/,
    "regex:release-*": /use \.\* for any text/,
    "regex:^v": /whole name/,
    "regex:-rc$": /whole name/,
    "regex:a,b": /with \|/,
    "regex:/v.*/": /slash/,
    "regex:v\\\\d": /doubled/,
    "Regexp:v.*": /must start with regex:/,
    "{latest,semver:1.x}": /outside any list/,
    "semver:latest": /expected a range/,
    "semver:1.x,2.x": /no version/,
    "semver:1.x ||": /is empty/,
    "semver:1.0.0-2.0.0": /with spaces/,
    "semver:1.x.x-alpine": /suffix/,
    ">=1.2 <2": /use "semver:>=1.2 <2"/,
    "^v[0-9]+$": /write "regex:\^v\[0-9\]\+\$"$/,
  };
  for (const [text, expected] of Object.entries(cases))
    assert.match(patternProblem(text, tag) ?? "", expected);
  assert.match(patternProblem("semver:*", inShop) ?? "", /only tags/);
  assert.match(patternProblem("regex:shop/.*", inShop) ?? "", /patterns omit/);
  assert.equal(patternProblem("regex:shop/.*", { ...inShop, names: ["shop/app"] }), null);
  assert.match(doublestarProblem("regex:a", inShop) ?? "", /only wildcards/);
});

test("the literal start of an expression leaves out whatever is optional", () => {
  const cases = {
    "^team\\/(a|b)": "team/",
    "team/?a": "team",
    "a/b|c/d": "",
    "a/[(]|b": "",
    "a/{0}b": "a",
    "(?i)A/b": "",
  };
  for (const [text, expected] of Object.entries(cases))
    assert.equal(literalStart(text), expected, text);
});

test("an immutability rule protects its range, or every tag if it cannot be parsed", () => {
  const immutable = (pattern: string) => {
    const repositories = { pattern: "regex:app|web", excludes: false };
    const rule = { id: 1, disabled: false, repositories, tags: { pattern, excludes: false } };
    const [protects] = rulesFor([rule], "shop/app" as RepositoryName);
    return ["1.2.3", "1.2"].filter((name) => protects?.(name as Tag));
  };
  assert.deepEqual(immutable("semver:*"), ["1.2.3"]);
  assert.deepEqual(immutable("regex:("), ["1.2.3", "1.2"]);
});
