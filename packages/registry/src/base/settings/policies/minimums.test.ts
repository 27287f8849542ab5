// The minimums on a complete registry, against each setting with which a project could weaken them.

import { equal, match } from "node:assert/strict";
import { buildImage } from "@sampan/oci/testing";
import { npmLayer } from "@sampan/scanner/testing";
import { buildCosignSignature, createTestKey, type TestKey } from "@sampan/trust/testing";
import { readImmutableTags } from "../../../content/immutability/immutable-tags.store.ts";
import { ruleOf } from "../../../delivery/retention/testing/retention-world.ts";
import { addProject } from "../../../projects/lifecycle/project-creation.store.ts";
import { waitFor } from "../../../security/scanning/testing/scan-world.ts";
import {
  type GateWorld,
  gateTest,
} from "../../../security/vulnerability-policy/testing/gate-world.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { createOutbox } from "../../events/outbox.ts";
import { repository } from "../../meta/testing/meta-world.ts";

const high = buildImage([npmLayer("lodash", "4.17.20")]);
const low = buildImage([npmLayer("minor", "1.0.0")]);

function helpersOf({ api }: GateWorld) {
  async function expect(status: number, line: string, body?: object) {
    const answer = await api(line, body);
    equal(answer.status, status, `${line}: ${JSON.stringify(answer.json)}`);
    return answer.json;
  }
  return {
    expect,
    setMinimums: (body: object) => expect(200, "PUT /system/policies/minimums", body),
    refused: async (line: string, body?: object) =>
      match((await expect(412, line, body)).errors[0].message, /the system's minimums/),
  };
}

gateTest("a vulnerability minimum holds whatever the project has set", async (world) => {
  const { push, pull, setPolicy } = world;
  const { expect, setMinimums, refused } = helpersOf(world);
  const allow = (cve_id: string) => ({ cve_allowlist: { items: [{ cve_id }] } });
  await expect(200, "PUT /projects/team", allow("CVE-2021-23337"));
  await setPolicy({
    reuse_sys_cve_allowlist: "false",
    prevent_vul_audit_only: "true",
    prevent_vul_vex: "true",
  });
  const statement = {
    vulnerability: { name: "CVE-2021-23337" },
    products: [{ "@id": `pkg:oci/app@${high.manifest.digest}` }],
    status: "fixed",
  };
  const vex = {
    "@context": "https://openvex.dev/ns/v0.2.0",
    "@id": "urn:app",
    timestamp: "2026-01-01T00:00:00Z",
  };
  await world.api("POST /projects/team/vex", { ...vex, statements: [statement] });
  const metadata = { auto_scan: "true", prevent_vul: "true", severity: "high" };
  await setMinimums({ metadata });
  for (const [tag, image] of Object.entries({ high, low })) {
    await push(image, tag);
    await waitFor(
      world.env,
      async () =>
        !/scanned/.test(await (await world.send(`GET /v2/team/app/manifests/${tag}`)).text()),
    );
  }
  match(await pull("high"), /CVE-2021-23337.*minimum for all projects/);
  equal(await pull("low"), "allowed");
  match(await pull("high", { "user-agent": "cosign/2" }), /minimum for all projects/);

  await expect(200, "PUT /projects/team", await expect(200, "GET /projects/team"));
  await expect(200, "PUT /projects/library", {
    metadata: { prevent_vul: "false", auto_scan: "false", severity: "critical" },
  });
  for (const weaker of [
    { prevent_vul: "false" },
    { severity: "critical" },
    { prevent_vul_grace_hours: "1" },
  ]) {
    await refused("PUT /projects/team", { metadata: weaker });
  }
  await refused("DELETE /projects/team/metadatas/prevent_vul");
  await refused("PUT /projects/team", allow("CVE-2024-2000"));
  await refused("PUT /projects/team/scanner", { uuid: "another" });
  await refused("POST /projects", {
    project_name: "new",
    metadata: { prevent_vul_audit_only: "true" },
  });

  for (const permit of [{ reuse_sys_cve_allowlist: "false" }, { prevent_vul_vex: "true" }]) {
    await setMinimums({ metadata: { ...metadata, ...permit } });
    equal(await pull("high"), "allowed");
  }
  // A stricter project can make exceptions to its own part.
  await setMinimums({ metadata });
  await setPolicy({ severity: "low", prevent_vul_audit_only: "false" });
  match(await pull("low"), /ask a project administrator/);
  await expect(200, "PUT /projects/team", allow("CVE-2024-2000"));
  equal(await pull("low"), "allowed");
  match(await pull("high"), /minimum for all projects/);
});

gateTest(
  "minimums overrule a project's signers, and freeze all tags but cosign's",
  async (world) => {
    const { push, pull, send } = world;
    const { expect, setMinimums, refused } = helpersOf(world);
    const [own, system] = [createTestKey("own"), createTestKey("system")];
    const signerOf = ({ signer }: TestKey) => ({
      name: signer.name,
      type: "key",
      public_key: signer.publicKey,
    });
    async function sign(key: TestKey) {
      const {
        manifest,
        blobs: [config = manifest, ...layers],
        tag,
      } = buildCosignSignature(low.manifest, key, { form: "legacy-tag" });
      await push({ manifest, config, layers }, tag ?? undefined);
    }
    await world.setPolicy({ prevent_vul: "false", enable_content_trust_cosign: "true" });
    await expect(200, "POST /projects/team/signers", signerOf(own));
    await expect(200, "POST /system/signers", signerOf(system));
    await push(low, "v1");
    await push(high);
    await sign(own);
    equal(await pull("v1"), "allowed");

    await setMinimums({ metadata: { enable_content_trust_cosign: "true" } });
    await setMinimums({ immutable_rules: [ruleOf("always", 0)] });
    match(await pull("v1"), /unknown signer.*minimum/);
    await refused("POST /projects/team/signers", signerOf(createTestKey("more")));
    await refused("PUT /projects/team", { metadata: { content_trust_audit_only: "true" } });
    await expect(200, "DELETE /system/signers/system");
    await expect(200, "PUT /projects/team/withdrawn-trust", { formats: [] });
    match(await pull("v1"), /unknown signer.*minimum/);
    await expect(200, "POST /system/signers", signerOf(system));
    await sign(system);
    equal(await pull("v1"), "allowed");

    const moved = {
      headers: { "content-type": high.manifest.mediaType },
      body: high.manifest.bytes,
    };
    equal((await send("PUT /v2/team/app/manifests/v1", moved)).status, 412);
    for (const path of ["", "/artifacts/v1", "/artifacts/v1/tags/v1"]) {
      await expect(412, `DELETE /projects/team/repositories/app${path}`);
    }
    await world.store.transact(async (transaction) => {
      const cache = {
        name: "cache" as ProjectName,
        public: true,
        registryId: 1,
        actor: "",
        nowMs: 0,
      };
      await addProject(transaction, createOutbox(transaction, { actor: "", occurredMs: 0 }), cache);
      equal((await readImmutableTags(transaction, repository("cache/app"))).isEmpty, true);
    });
    await setMinimums({ immutable_rules: [] });
    await push(high, "v1");
  },
);
