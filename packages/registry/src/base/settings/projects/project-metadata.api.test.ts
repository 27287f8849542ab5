// Project metadata, the CVE allowlist and the project summary.

import assert from "node:assert/strict";
import { check, codeOf } from "../../../access/api/testing/api-world.ts";
import { pushImage, repository, testImage } from "../../meta/testing/meta-world.ts";

const team = "/api/v2.0/projects/team";

check("metadata is kept as texts, with the project and key by key", async ({ call }) => {
  const settings = { severity: "High", auto_scan: "false", proxy_speed_kb: "7", retention_id: "" };
  assert.equal((await call(`PUT ${team}`, { body: { metadata: settings } })).status, 200);
  const kept = { public: "false", severity: "high", auto_scan: "false" };
  assert.deepEqual((await call(`GET ${team}`)).json.metadata, kept);
  assert.deepEqual((await call(`GET ${team}/metadatas/`)).json, kept);
  assert.deepEqual((await call(`GET ${team}/metadatas/severity`)).json, { severity: "high" });
  assert.deepEqual((await call(`GET ${team}/metadatas/prevent_vul`)).json, {});

  const low = { body: { severity: "low" } };
  assert.equal(codeOf(await call(`POST ${team}/metadatas/`, low)), "409 CONFLICT");
  assert.equal((await call(`PUT ${team}/metadatas/severity`, low)).status, 200);
  const reuse = { body: { reuse_sys_cve_allowlist: "True" } };
  assert.equal((await call(`POST ${team}/metadatas/`, reuse)).status, 200);
  assert.equal((await call(`DELETE ${team}/metadatas/auto_scan`)).status, 200);
  const changed = { public: "false", severity: "low", reuse_sys_cve_allowlist: "true" };
  assert.deepEqual((await call(`GET ${team}`)).json.metadata, changed);
});

check("metadata can make a project public and private", async ({ call }) => {
  const asNonMember = async () => (await call(`GET ${team}`, { authorization: null })).status;
  await call(`PUT ${team}/metadatas/public`, { body: { public: "true" } });
  assert.equal(await asNonMember(), 200);
  await call(`DELETE ${team}/metadatas/public`);
  assert.equal(await asNonMember(), 401);
});

check("an unknown setting cannot be switched on", async ({ call }) => {
  const metadata = { new_in_harbor: "true" };
  assert.equal(codeOf(await call(`PUT ${team}`, { body: { metadata } })), "400 BAD_REQUEST");
  const one = { body: metadata };
  assert.equal(codeOf(await call(`POST ${team}/metadatas/`, one)), "400 BAD_REQUEST");
  const newer = { metadata: { new_in_harbor: "false" } };
  assert.equal((await call(`PUT ${team}`, { body: newer })).status, 200);
  assert.deepEqual((await call(`GET ${team}/metadatas/`)).json, { public: "false" });
});

check("a project is made and changed as Terraform does it", async ({ call }) => {
  const metadata = {
    auto_scan: "true",
    public: "false",
    severity: "low",
    prevent_vul: "false",
    enable_content_trust: "false",
    enable_content_trust_cosign: "false",
    auto_sbom_generation: "false",
    proxy_speed_kb: "-1",
    proxy_cache_local_on_not_found: "false",
    reuse_sys_cve_allowlist: "true",
  };
  const body = { project_name: "made", cve_allowlist: {}, storage_limit: -1, metadata };
  assert.equal((await call("POST /api/v2.0/projects", { body })).status, 201);
  assert.equal((await call("PUT /api/v2.0/projects/made", { body })).status, 200);
  const shown = (await call("GET /api/v2.0/projects/made")).json;
  const { proxy_speed_kb: _, proxy_cache_local_on_not_found: __, ...kept } = metadata;
  assert.deepEqual([shown.metadata, shown.cve_allowlist.items], [kept, []]);
  assert.equal((await call("GET /api/v2.0/quotas/?page=1&page_size=100")).status, 200);
});

check("vulnerabilities to let pass are kept", async ({ call }) => {
  const list = { items: [{ cve_id: "CVE-2026-1" }], expires_at: 1_800_000_000 };
  assert.equal((await call(`PUT ${team}`, { body: { cve_allowlist: list } })).status, 200);
  const { cve_allowlist: kept } = (await call(`GET ${team}`)).json;
  assert.deepEqual([kept.items, kept.expires_at], [list.items, list.expires_at]);
});

check("blank ids in a project's allowlist are dropped", async ({ call }) => {
  const items = [{ cve_id: "" }, { cve_id: "CVE-2026-1" }, { cve_id: " " }];
  assert.equal((await call(`PUT ${team}`, { body: { cve_allowlist: { items } } })).status, 200);
  assert.deepEqual((await call(`GET ${team}`)).json.cve_allowlist.items, [items[1]]);
});

check("a summary shows members and storage to those who may see them", async (api) => {
  const { call, store, addUser } = api;
  const guest = await addUser("guest", "guest");
  const limited = await addUser("limited", "limitedGuest");
  await pushImage(store, repository("team/app"), testImage("one"), ["v1"]);
  const { json } = await call(`GET ${team}/summary`, guest);
  assert.deepEqual([json.repo_count, json.guest_count, json.limited_guest_count], [1, 1, 1]);
  assert.equal(json.quota.hard.storage, -1);
  assert.ok(json.quota.used.storage > 0);
  const little = (await call(`GET ${team}/summary`, limited)).json;
  assert.deepEqual(Object.keys(little), ["repo_count", "quota"]);
  const open = await call("GET /api/v2.0/projects/library/summary", { authorization: null });
  assert.deepEqual(open.json, { repo_count: 0 });
});

check("a project says whether it can be deleted, and whose role is what", async (api) => {
  const { call, store, addUser } = api;
  const head = await addUser("head", "projectAdmin");
  assert.deepEqual((await call(`GET ${team}/_deletable`, head)).json, { deletable: true });
  await pushImage(store, repository("team/app"), testImage("one"), ["v1"]);
  assert.equal((await call(`GET ${team}/_deletable`, head)).json.deletable, false);
  assert.deepEqual((await call(`GET ${team}`, head)).json.current_user_role_ids, [1]);
  assert.equal((await call(`GET ${team}`)).json.current_user_role_id, undefined);
});

check("a new project takes the limit of its storage along", async ({ call }) => {
  const body = { project_name: "small", storage_limit: 5_000 };
  assert.equal((await call("POST /api/v2.0/projects", { body })).status, 201);
  const { quota } = (await call("GET /api/v2.0/projects/small/summary")).json;
  assert.deepEqual(quota, { hard: { storage: 5_000 }, used: { storage: 0 } });
});
