import assert from "node:assert/strict";
import { test } from "node:test";
import { allowlistEnds, describeAllowlistChange } from "./allowlist.core.ts";

const list = {
  cves: ["cve-2024-1"],
  expiring: [{ id: "CVE-2024-2", expiresS: 20 }],
  expiresS: null,
};

test("an entry ends at its own expiry or the list's, whichever is earlier", () => {
  const ends = (expiresS: number | null) =>
    Object.fromEntries(allowlistEnds({ ...list, expiresS }));
  assert.deepEqual(ends(null), { "CVE-2024-1": Number.POSITIVE_INFINITY, "CVE-2024-2": 20_000 });
  assert.deepEqual(ends(10), { "CVE-2024-1": 10_000, "CVE-2024-2": 10_000 });
});

test("a change of an entry's expiry is audited", () => {
  const change = describeAllowlistChange(list, {
    cves: ["cve-2024-1", "CVE-2024-2"],
    expiresS: null,
  });
  assert.equal(change, "+CVE-2024-2 -CVE-2024-2(expires_at=20)");
});
