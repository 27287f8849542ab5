// Combining the rules of several sources.

import assert from "node:assert/strict";
import test from "node:test";
import type { Signer } from "@sampan/trust/model";
import { policySettingRows } from "../../../base/schema/project-settings.ts";
import { type Rules, type Settings, unknownSource } from "./rules.core.ts";
import { strictest } from "./strictest.ts";

const rulesOf = (metadata: Settings, others: Partial<Rules> = {}): Rules => ({
  ...unknownSource("a", "a", metadata).rules,
  ...others,
});
const block = { prevent_vul: "true" };
const cosign = { enable_content_trust_cosign: "true" };

test("every policy setting of a single source is passed on", () => {
  for (const row of policySettingRows) {
    let value = row.type === "boolean" ? String(!row.default) : "7";
    if (row.type === "choice") value = row.choices.find((each) => each !== row.default) ?? "";
    assert.equal(strictest([rulesOf({ [row.key]: value })]).metadata[row.key], value, row.key);
  }
});

test("only the sources that enforce a policy decide its exemptions", () => {
  const { metadata, allowlist } = strictest([
    rulesOf({ ...block, severity: "high" }, { allowlist: { cves: ["A", "B"], expiresS: null } }),
    rulesOf(
      { ...block, severity: "critical", prevent_vul_fixable_only: "true" },
      { allowlist: { cves: ["b", "C"], expiresS: 9 } },
    ),
    rulesOf({ ...block, severity: "low", prevent_vul_audit_only: "true" }),
    rulesOf({}),
  ]);
  const expected = {
    severity: "high",
    prevent_vul_fixable_only: "false",
    prevent_vul_audit_only: "false",
  };
  assert.deepEqual(metadata, { ...metadata, ...block, ...expected });
  assert.deepEqual([allowlist.cves, allowlist.expiring], [[], [{ id: "B", expiresS: 9 }]]);
});

test("a signer stays only if every source that verifies signatures trusts it", () => {
  const key = (name: string, publicKey: string): Signer => ({ type: "key", name, publicKey });
  const trusting = (...signers: Signer[]) => rulesOf(cosign, { signers, acceptsAny: false });
  const first = trusting(key("a", "1"), key("b", "2"));
  const common = strictest([first, trusting(key("c", "2")), rulesOf(cosign), rulesOf({})]);
  assert.deepEqual(common.signers, [key("b", "2")]);
  const none = strictest([first, trusting(key("a", "3"))]);
  assert.deepEqual([none.signers, none.acceptsAny], [[], false]);
});

test("no source lowers the defaults of the destination", () => {
  const floor = { ...cosign, severity: "high", reuse_sys_cve_allowlist: "false" };
  const { metadata } = strictest([rulesOf({ content_trust_audit_only: "true" })], floor);
  assert.deepEqual(metadata, { ...metadata, ...floor, content_trust_audit_only: "false" });
});
