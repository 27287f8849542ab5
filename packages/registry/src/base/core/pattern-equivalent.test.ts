import { deepEqual, equal } from "node:assert/strict";
import test from "node:test";
import { selects } from "./doublestar.ts";
import { patternProblem } from "./pattern-check.ts";
import { equivalentPatterns } from "./pattern-equivalent.ts";

test("an equivalent pattern passes the check, and matches the same names", () => {
  const parts = [
    "v",
    "1",
    "-",
    ".*",
    "*",
    " ",
    "[!v]",
    "[dev,prod]",
    "[^a-u|]",
    "{v, 1}",
    "\\d",
    "|",
  ];
  const names = [
    "v",
    "d",
    "1",
    "_",
    "v1",
    "v.1",
    "v-.1",
    "vv",
    "1.v",
    "p-",
    "v-v",
    "dd",
    "v.",
    "11v",
  ];
  const matcher = (pattern: string) => selects({ pattern, excludes: false });
  for (const text of parts.flatMap((a) => parts.flatMap((b) => ["", ".*"].map((c) => a + b + c)))) {
    const patterns = equivalentPatterns(text, { kind: "tag" }) ?? ["["];
    for (const each of patterns) equal(patternProblem(each, { kind: "tag" }), null, text);
    const matched = names.filter((name) => patterns.some((each) => matcher(each)(name)));
    deepEqual(matched, names.filter(matcher(text)), text);
  }
  equal(equivalentPatterns("v[1", { kind: "tag" }), null);
});
