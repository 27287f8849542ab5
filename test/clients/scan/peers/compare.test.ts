import assert from "node:assert/strict";
import { test } from "node:test";
import { compareFindings, comparePackages, failuresOf } from "./compare.ts";
import { type Evidence, findingRules, packageRules } from "./differences.ts";
import type { Found, Listed } from "./listing.ts";

const lodash: Listed = { type: "npm", name: "lodash", version: "4.17.4", path: "" };
const context: Evidence = {
  sampan: [lodash],
  syft: [lodash],
  trivy: [lodash],
  osvScanner: [],
  jars: [{ group: "org.example", artifact: "core", version: "1.0", sha1: "" }],
  contains: [],
};

function packageFailures(ours: readonly Listed[], theirs: readonly Listed[]): string[] {
  return failuresOf(comparePackages(ours, theirs, { rules: packageRules, context }));
}

function findingFailures(ours: readonly Found[], theirs: readonly Found[]): string[] {
  return failuresOf(compareFindings(ours, theirs, { rules: findingRules, context }));
}

test("a package that only one side lists fails the comparison", () => {
  assert.deepEqual(packageFailures([lodash], [lodash]), []);
  assert.deepEqual(packageFailures([{ ...lodash, version: "4.17.5" }], [lodash]), [
    "Sampan lacks npm lodash 4.17.4",
    "only Sampan has npm lodash 4.17.5",
  ]);
});

test("a false positive fails the comparison, as a missed finding does", () => {
  const found = (...ids: string[]): Found => ({ ...lodash, ids });
  const [both, one] = [[found("CVE-1", "GHSA-a"), found("CVE-2")], [found("GHSA-a")]];
  assert.deepEqual(findingFailures(both, one), ["only Sampan has npm lodash 4.17.4 CVE-2"]);
  assert.deepEqual(findingFailures(one, both), ["Sampan lacks npm lodash 4.17.4 CVE-2"]);
});

test("a rule for a peer's mistake does not excuse the same mistake of Sampan's", () => {
  const app: Listed = { type: "npm", name: "app", version: "1.0.0", path: "app/package.json" };
  assert.deepEqual(packageFailures([], [app]), []);
  assert.equal(packageFailures([app], []).length, 1);
});

test("a jar that only Sampan lists needs the coordinates that Maven resolved", () => {
  const jar: Listed = { type: "maven", name: "org.example:core", version: "1.0", path: "" };
  assert.deepEqual(packageFailures([jar], []), []);
  assert.equal(packageFailures([{ ...jar, name: "com.example:core" }], []).length, 1);
});
