// Who may send rules to a project, and what a source reports.

import assert from "node:assert/strict";
import { type Api, admin, check, codeOf } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";

const prod = "/api/v2.0/projects/prod";
const cosign = { enable_content_trust_cosign: "true" };

function offer({ call }: Api, authorization: string, rules: object, origin = "prod@1") {
  const source = {
    origin,
    project_name: "prod",
    roots: [{ origin, hops: 0 }],
    visibility: "private",
    metadata: {},
    signers: [],
    accepts_any_signature: true,
    ...rules,
  };
  const body = { project_name: "prod", create: true, since: 0, source };
  return call("PUT /api/v2.0/replication/rules", { authorization, body });
}

async function addRobot({ call }: Api, name: string): Promise<string> {
  const permissions = [
    { kind: "system", namespace: "/", access: [{ resource: "project", action: "create" }] },
    { kind: "project", namespace: "*", access: [{ resource: "repository", action: "push" }] },
  ];
  const body = { name, level: "system", duration: -1, permissions };
  const { json } = await call("POST /api/v2.0/robots", { body });
  return basic(json.name, json.secret);
}

async function addUser({ call }: Api, username: string): Promise<string> {
  const password = "Passw0rd-of-a-user";
  const body = { username, password, email: `${username}@example.com`, realname: username };
  assert.equal((await call("POST /api/v2.0/users", { body })).status, 201);
  return basic(username, password);
}

const metadataOf = async ({ call }: Api) => (await call(`GET ${prod}`)).json.metadata;

check("the account that created a replica keeps it up to date, and no other does", async (api) => {
  const [creator, other] = [await addRobot(api, "creator"), await addRobot(api, "other")];
  assert.equal((await offer(api, creator, { visibility: "public" })).status, 200);
  assert.equal((await api.call(`PUT ${prod}`, { authorization: creator, body: {} })).status, 403);
  // The other account's private images must not arrive in a public project.
  assert.equal(codeOf(await offer(api, other, {}, "prod@2")), "412 PRECONDITION");
  assert.equal((await offer(api, creator, { metadata: cosign })).json.changed, true);
  for (const caller of [other, await addUser(api, "stranger")]) {
    assert.equal((await offer(api, caller, { visibility: "public" })).json.changed, false);
  }
  assert.deepEqual(await metadataOf(api), { ...cosign, public: "false" });
  const entries = JSON.stringify(await auditEntries(api, ""));
  assert.match(entries, /follows prod through account robot\$creator/);
  assert.match(entries, /prod: enable_content_trust_cosign=true/);
  await offer(api, creator, { metadata: cosign });
  assert.equal(JSON.stringify(await auditEntries(api, "")), entries);
});

for (const first of ["user", "source"] as const) {
  check(`a user's project follows only on request, if the ${first} is first`, async (api) => {
    const authorization = await addUser(api, "dana");
    const create = () =>
      api.call("POST /api/v2.0/projects", { authorization, body: { project_name: "prod" } });
    if (first === "user") assert.equal((await create()).status, 201);
    const { json } = await offer(api, admin, { metadata: cosign });
    if (first === "source") {
      assert.equal((await create()).status, 409);
      assert.equal((await api.call(`DELETE ${prod}/following`, { authorization })).status, 403);
    } else {
      assert.deepEqual(json.unenforced, ["enable_content_trust_cosign"]);
      assert.deepEqual(await metadataOf(api), { public: "false" });
      assert.equal(
        (await api.call(`PUT ${prod}/following`, { authorization, body: {} })).status,
        200,
      );
      await offer(api, admin, { metadata: cosign });
    }
    assert.deepEqual(await metadataOf(api), { ...cosign, public: "false" });
    assert.equal((await api.call(`DELETE ${prod}/following`)).status, 200);
    await offer(api, admin, { visibility: "public" });
    assert.deepEqual(await metadataOf(api), { ...cosign, public: "false" });
  });
}

check("a source opens no project that its account could not open", async (api) => {
  const body = { public_project_restriction: "adminonly" };
  assert.equal((await api.call("PUT /api/v2.0/configurations", { body })).status, 200);
  const authorization = await addUser(api, "dana");
  await offer(api, authorization, { visibility: "public" });
  assert.deepEqual(await metadataOf(api), { public: "false", internal: "true" });
  assert.equal((await api.call(`PUT ${prod}/following`, { authorization, body: {} })).status, 200);
  await offer(api, admin, { visibility: "public" });
  assert.deepEqual(await metadataOf(api), { public: "false", internal: "true" });
});

check("rules that cannot be enforced create no project", async (api) => {
  const signers = [{ name: "ci", type: "key", public_key: "junk" }];
  for (const rules of [
    { metadata: { later: "1" } },
    { metadata: { severity: "x" } },
    { signers },
  ]) {
    assert.equal((await offer(api, admin, rules)).status, 400);
  }
  assert.equal((await api.call(`GET ${prod}`)).status, 404);
});

check("a source's rules include the system's minimums and allowlist", async (api) => {
  const put = async (path: string, body: object) =>
    assert.equal((await api.call(`PUT /api/v2.0/system/${path}`, { body })).status, 200);
  await put("policies/minimums", { metadata: { prevent_vul: "true", severity: "high" } });
  await put("CVEAllowlist", { items: [{ cve_id: "CVE-2026-1" }] });
  const { json: rules } = await api.call("GET /api/v2.0/projects/team/rules");
  await offer(api, admin, rules);
  const { metadata, cve_allowlist } = (await api.call(`GET ${prod}`)).json;
  const expected = { prevent_vul: "true", severity: "high", reuse_sys_cve_allowlist: "false" };
  assert.deepEqual(metadata, { ...metadata, ...expected, auto_scan: "true" });
  assert.deepEqual(cve_allowlist.items, [{ cve_id: "CVE-2026-1" }]);
});

check("a source without anonymous access reports its public project as internal", async (api) => {
  await api.call("POST /api/v2.0/projects", { body: { project_name: "prod", public: true } });
  const visibility = async () => (await api.call(`GET ${prod}/rules`)).json.visibility;
  assert.equal(await visibility(), "public");
  await api.call("PUT /api/v2.0/configurations", { body: { anonymous_access: false } });
  assert.equal(await visibility(), "internal");
});

check("a replica reports when its source last confirmed the rules", async (api) => {
  const confirmedMs = async () =>
    Date.parse((await api.call(`GET ${prod}/following`)).json.sources[0].confirmed_time);
  await offer(api, admin, { metadata: cosign });
  const firstMs = await confirmedMs();
  api.pass(120_000);
  await offer(api, await addRobot(api, "other"), { metadata: cosign });
  assert.equal(await confirmedMs(), firstMs);
  assert.equal((await offer(api, admin, { metadata: cosign })).json.changed, false);
  assert.ok((await confirmedMs()) >= firstMs + 120_000);
});
