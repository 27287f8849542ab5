import assert from "node:assert/strict";
import test from "node:test";
import { parseRepositoryName, parseTag } from "@sampan/oci/model";
import { matchesPattern, parsePattern } from "./doublestar.ts";
import { type PatternScope, patternProblem, wildcardProblem } from "./pattern-check.ts";
import { canMatch } from "./pattern-grammar.ts";

const tag = { kind: "tag" } as const;
const inShop = { kind: "repository", project: "shop" } as const;

/** Maps each wrong pattern to its suggestion, or to null if it has none. */
function checkRefused(scope: PatternScope, cases: Readonly<Record<string, string | null>>): void {
  for (const [text, expected] of Object.entries(cases)) {
    const problem = patternProblem(text, scope) ?? "";
    assert.ok(problem.includes(`"${text}"`), `${text} was accepted`);
    assert.equal(/; use "([^"]*)"/.exec(problem)?.[1] ?? null, expected, problem);
    const literal = /, or "([^"]*)" to match it literally/.exec(problem)?.[1];
    if (literal !== undefined) assert.equal(patternProblem(literal, scope), null);
  }
}

function checkAccepted(scope: PatternScope, patterns: string): void {
  for (const text of patterns.split(" ")) assert.equal(patternProblem(text, scope), null);
}

test("a regular expression is refused with the pattern that means the same", () => {
  checkRefused(tag, {
    ".*": "**",
    ".+": "**",
    "^v.*$": "v*",
    "/^v.*/": "v*",
    "v.*": "v*",
    "release-.*": "release-*",
    "v1\\..*": "v1.*",
    "v\\d": "v[0-9]",
    "v\\d+\\.\\d+": "v[0-9]*.[0-9]*",
    "^v[0-9]+$": "v[0-9]*",
    "v[[:digit:]]*": "v[0-9]*",
    "[0-9]{2}": "[0-9][0-9]",
    "a|b": "{a,b}",
    "(dev|prod)-.*": "{dev,prod}-*",
    "^v?1(-rc)?$": "{v,}1{-rc,}",
    "{v*,.*-stable}": "{v*,*-stable}",
  });
  checkRefused(inShop, { "team/.*": "team/**", "app-.*": "app-*" });
});

test("a pattern with an alternative that no valid name matches is refused", () => {
  checkRefused(tag, {
    "“v*”": "v*",
    "'v*'": "v*",
    "v*\u200b": "v*",
    "v–1": "v-1",
    "{v*, stable}": "{v*,stable}",
    "v*,stable": "{v*,stable}",
    "v1，v2": "{v1,v2}",
    "app:v1": "v1",
    "feature/*": "feature-*",
    "v%": "v*",
    "[!v]*": "[^v]*",
    "[dev,prod]": "{dev,prod}",
    "!latest": null,
    "-rc": null,
    "[z-a]": null,
    "{,}": null,
    "[": null,
    ["x".repeat(129)]: null,
  });
  checkRefused(inShop, {
    "{web,App}": "{web,app}",
    "/app": "app",
    "team/": "team/**",
    "a//b": "a/b",
    "app:v1": "app",
    "https://r.test/shop/app": "app",
    "localhost:5000/shop/app": "app",
    "app-": null,
  });
  checkRefused({ kind: "full-name" }, { "*": "**", app: "{app/**,**/app}" });
  checkRefused({ kind: "vulnerability" }, { "cve-2024-*": "CVE-2024-*", "CVE-.*": "CVE-*" });
  assert.match(patternProblem("x".repeat(256), tag) ?? "", /at most 255 characters$/);
});

test("a suggestion that matches more than the regular expression says so", () => {
  const isWider = (text: string) => /may match more/.test(patternProblem(text, tag) ?? "");
  for (const text of ["^v[0-9]+$", "v\\d*", "^\\d{2,4}$", "rc-\\w", "v.+", "^(ab)*$", "v1\\d?"]) {
    assert.ok(isWider(text), text);
  }
  for (const text of [".*", ".+", "^v.*$", "v1\\..*", "v\\d", "[0-9]{2}", "^v?1(-rc)?$", "v%"]) {
    assert.ok(!isWider(text), text);
  }
  assert.match(
    wildcardProblem("refs/tags/v[0-9]+") ?? "",
    /use "refs.tags.v\*", which may match more/,
  );
  assert.doesNotMatch(wildcardProblem("refs/heads/.*") ?? "", /match more/);
});

test("build metadata, a variable and a negation are not called regular expressions", () => {
  assert.match(patternProblem("v*+build", tag) ?? "", /cannot contain "\+".*; use "v\*_build"$/);
  assert.match(patternProblem("$TAG", tag) ?? "", /cannot contain "\$"/);
  assert.match(patternProblem("!latest", tag) ?? "", /use --exclude-tag /);
  assert.match(patternProblem("!app", inShop) ?? "", /use --exclude-repository /);
  checkRefused({ kind: "vulnerability" }, { "CVE-1+": null, $CVE: null });
});

test("ordinary patterns are accepted", () => {
  checkAccepted(
    tag,
    "** * v* V? _x 1.2.* v1\\.* *.*.* *-rc.* release.* [^v]* [a-z+]* {a,b,} v1{,-rc}",
  );
  checkAccepted(
    inShop,
    "** * shop shop-tools/* */app **/app a__b a--b docker.io/library/* [a-zA-Z]*",
  );
  checkAccepted({ kind: "full-name" }, "** */* team/** **/app {a,b}/c {a/b,c}");
  checkAccepted({ kind: "vulnerability" }, "** CVE-2024-* GHSA-abcd-* RHSA-2024:1");
});

test("existing names decide about a pattern that may be meant literally", () => {
  checkRefused({ ...inShop, names: ["app", "shop/web"] }, { "shop/app": "app" });
  checkRefused(inShop, { "shop/**": "**", "{web,shop/app}": "{web,app}", "r.test/shop/a": "a" });
  checkAccepted({ ...inShop, names: ["shop/app"] }, "shop/app shop/**");
  checkRefused({ ...tag, names: ["main-1"] }, { "main.*": "main*" });
  checkAccepted({ ...tag, names: ["main-1", "main.2", "v.1"] }, "main.* v.*");
  checkRefused({ kind: "repository", host: "r.test" }, { "r.test/team/*": "team/*" });
});

test("the automaton agrees with the name parsers on all short patterns", () => {
  const texts = (parts: readonly string[], length: number): string[] =>
    length === 0 ? [""] : ["", ...texts(parts, length - 1).flatMap((a) => parts.map((b) => a + b))];
  const characters = [..."aA._-/"];
  const names = texts(characters, 6);
  const valid = {
    tag: names.filter((name) => name.length <= 5 && parseTag(name).ok),
    repository: names.filter((name) => parseRepositoryName(name).ok),
    "full-name": names.filter((name) => name.includes("/") && parseRepositoryName(name).ok),
  };
  const patterns = [
    ...texts([...characters, "*", "?"], 3),
    "a__a",
    "a___a",
    "a_.a",
    "**/a",
    "a/**",
  ];
  for (const kind of ["tag", "repository", "full-name"] as const) {
    for (const text of patterns) {
      const parsed = parsePattern(text);
      assert.ok(parsed.ok);
      const expected = valid[kind].some((name) => matchesPattern(parsed.value, name));
      assert.equal(canMatch(parsed.value.alternatives[0] ?? [], kind), expected, `${kind} ${text}`);
    }
  }
});

test("an identity or a claim has only the wildcard *", () => {
  const wrong = {
    "https://github.com/acme/.*": /use "https:..github.com.acme.\*"/,
    ".*@acme\\.com": /use "\*@acme.com"/,
    "^repo:acme/.+$": /use "repo:acme.\*"/,
    "refs/heads/.*": /use "refs.heads.\*"/,
    "refs/heads/{main,dev}": /alternatives/,
    "“acme/*”": /use "acme.\*"/,
  };
  for (const [text, expected] of Object.entries(wrong)) {
    assert.match(wildcardProblem(text) ?? "", expected);
  }
  const sound = ["auth0|1", "{a}:{b}:*", "refs/tags/v1.*", "https://github.com/acme/shop/.*"];
  for (const text of sound) assert.equal(wildcardProblem(text), null);
});
