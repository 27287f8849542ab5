import assert from "node:assert/strict";
import { test } from "node:test";
import { type TrivyFinding, unpairedFindings } from "./trivy-findings.ts";

const ours = { id: "CVE-1", aliases: ["GHSA-a"], package: "jinja2", version: "2.10", layer: "a" };
const theirs: TrivyFinding = {
  VulnerabilityID: "GHSA-a",
  PkgName: "Jinja2",
  InstalledVersion: "2.10",
  Layer: { Digest: "a" },
};

test("a finding that only Sampan has is reported, and one with a common alias is not", () => {
  assert.deepEqual(unpairedFindings([ours, { ...ours, id: "CVE-2", aliases: [] }], [theirs]), {
    onlySampan: ["jinja2 2.10 CVE-2"],
    onlyTrivy: [],
  });
});

test("a finding in another package, version or layer is reported for both scanners", () => {
  for (const change of [{ package: "flask" }, { version: "2.11" }, { layer: "b" }]) {
    const { onlySampan, onlyTrivy } = unpairedFindings([{ ...ours, ...change }], [theirs]);
    assert.equal(onlySampan.length, 1);
    assert.deepEqual(onlyTrivy, ["Jinja2 2.10 GHSA-a"]);
  }
});
