import assert from "node:assert/strict";
import { test } from "node:test";
import { type AllowlistTextOptions, allowlistLine, parseAllowlistText } from "./allowlist-text.ts";

async function read(text: string, options?: AllowlistTextOptions): Promise<string[]> {
  const { entries, skipped, problems } = await parseAllowlistText(text, options);
  if (problems.length > 0) return problems.map(({ line, code }) => `${line} ${code}`);
  return [...entries.map(allowlistLine), ...skipped.map((id) => `skipped ${id}`)];
}

test("a .trivyignore keeps each expiry, and its comments exempt nothing", async () => {
  const lines = [
    "\ufeff# Accepted: CVE-2020-1",
    "cve-2019-14697 exp:2031-01-01 # like CVE-2020-2",
    "CVE-2019-14697 exp:2030-01-01",
    "  GHSA-jfh8-c2jp-5v3q\t# exp:2031-02-03",
    "",
    "DLA-3782-1 not reachable",
    "AVD-DS-0002",
    "aws-account-id",
  ];
  assert.deepEqual(await read(lines.join("\r\n")), [
    "CVE-2019-14697 exp:2031-01-01",
    "GHSA-jfh8-c2jp-5v3q exp:2031-02-03",
    "DLA-3782-1",
    "skipped AVD-DS-0002",
    "skipped aws-account-id",
  ]);
});

test("a line that could exempt more than it does in Trivy is refused", async () => {
  const expected = {
    "CVE-2020-1 exp:2031-02-30": "invalid-expiry",
    "CVE-2020-1 exp:01/02/2031": "invalid-expiry",
    "CVE-2020-1 exp:": "invalid-expiry",
    "CVE-2020-1 expires 2031-01-01": "invalid-expiry",
    "CVE-2020-1 duplicate of CVE-2020-2": "several-ids",
    "exp:2031-01-01": "invalid-id",
    "CVE-2020": "invalid-id",
    openssl: "invalid-id",
  };
  for (const [line, code] of Object.entries(expected))
    assert.deepEqual(await read(`#\n${line}`), [`2 ${code}`], line);
});

test("typed ids may be separated in any way, and are listed once", async () => {
  const text =
    " cve-2024-1,CVE-2024-1\nGHSA-jfh8-c2jp-5v3q；RHSA-2024:12, \nodd exp:2031-01-01T10:00:00Z";
  assert.deepEqual(await read(text, { allowsLists: true, stored: ["odd"] }), [
    "CVE-2024-1",
    "GHSA-jfh8-c2jp-5v3q",
    "RHSA-2024:12",
    "odd exp:2031-01-01T10:00:00Z",
  ]);
});

test("a .trivyignore.yaml keeps each expiry, and an entry with a restriction is refused", async () => {
  const start = "vulnerabilities:\n  - id: CVE-2022-40897\n    statement: accepted\n";
  assert.deepEqual(
    await read(`${start}    expired_at: 2031-09-01\n    paths: []\nsecrets:\n  - id: a\n`),
    ["CVE-2022-40897 exp:2031-09-01", "skipped a"],
  );
  const expected = {
    "    paths: [usr/lib/a]": "2 restricted",
    "    purls:\n      - pkg:deb/debian/libssl1.1": "2 restricted",
    "    <<: { paths: [a] }": "2 restricted",
    "    expires_at: 2031-09-01": "2 unknown-field",
    "    expired_at: soon": "2 invalid-expiry",
    "    id: CVE-2022-1": "4 invalid-yaml",
    "vulnerability:": "4 unknown-field",
  };
  for (const [more, problem] of Object.entries(expected))
    assert.deepEqual(await read(start + more), [problem], more);
});
