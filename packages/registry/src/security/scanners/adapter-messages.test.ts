// What is read from an adapter's report, and which responses are not accepted as one.

import assert from "node:assert/strict";
import test from "node:test";
import { findingsMax, parseReport } from "./adapter-messages.ts";

const digest = `sha256:${"a".repeat(64)}`;
const findingOf = (item: object) => parseReport({ vulnerabilities: [item] }, digest)[0];

test("a finding's fields are converted, and absent ones get defaults", () => {
  const item = {
    id: "CVE-1",
    package: "dpkg",
    version: "1.0",
    fix_version: "",
    severity: "HIGH",
    description: "x".repeat(5_000),
    links: ["https://a.test/1", "javascript:1", 3],
    preferred_cvss: { score_v3: 7.5, vector_v3: "CVSS:3.1/AV:N", score_v2: 5 },
    cwe_ids: null,
  };
  assert.deepEqual(findingOf(item), {
    id: "CVE-1",
    aliases: [],
    package: { name: "dpkg", version: "1.0" },
    fixedVersion: null,
    severity: "High",
    cvss: { score: 7.5, vector: "CVSS:3.1/AV:N" },
    summary: "x".repeat(2_048),
    links: ["https://a.test/1"],
    cweIds: [],
    publishedMs: null,
  });
  const nvd = { V3Score: 9.8, V3Vector: "v" };
  const other = findingOf({ id: "a", severity: "grave", vendor_attributes: { CVSS: { nvd } } });
  assert.deepEqual([other?.severity, other?.cvss], ["Unknown", { score: 9.8, vector: "v" }]);
});

test("only a real report without findings counts as clean", () => {
  assert.deepEqual(parseReport({ vulnerabilities: null }, digest), []);
  assert.deepEqual(parseReport({ scanner: { name: "a" }, artifact: { digest } }, digest), []);
  for (const json of [null, [], {}, "ok", { error: {} }, { vulnerabilities: {} }]) {
    assert.throws(() => parseReport(json, digest), /not a vulnerability report/);
  }
  const foreign = { artifact: { digest: "sha256:b" }, vulnerabilities: [] };
  assert.throws(() => parseReport(foreign, digest), /for another image/);
  assert.throws(() => findingOf({ severity: "High" }), /vulnerability 1 .* has no id/);
  const vulnerabilities = new Array(findingsMax + 1);
  assert.throws(() => parseReport({ vulnerabilities }, digest), /more than 100000/);
});
