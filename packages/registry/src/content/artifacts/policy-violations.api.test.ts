// The reported policy violations agree with what a pull gets.

import assert from "node:assert/strict";
import { buildImage } from "@sampan/oci/testing";
import { npmLayer } from "@sampan/scanner/testing";
import type { ApiPolicyViolation } from "../../base/schema/index.ts";
import { gateTest } from "../../security/vulnerability-policy/testing/gate-world.ts";

gateTest("an artifact's policy violations are those that deny its pull", async (world) => {
  const violations = async (): Promise<ApiPolicyViolation[]> =>
    (await world.api("GET /projects/team/repositories/app/artifacts/v1/policy-violations")).json;
  await world.push(buildImage([npmLayer("safe", "1.0.0")]), "v1");
  const reason = await world.pull("v1");
  assert.deepEqual(await violations(), [{ policy: "vulnerability", enforced: true, reason }]);

  await world.scan("v1");
  assert.deepEqual(await violations(), []);

  await world.setPolicy({ enable_content_trust_cosign: "true", content_trust_audit_only: "true" });
  assert.equal(await world.pull("v1"), "allowed");
  const [violation] = await violations();
  assert.deepEqual([violation?.policy, violation?.enforced], ["signature", false]);
});
