import { equal, match } from "node:assert/strict";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { findingsOf } from "../../access/api/testing/findings.ts";
import { visibilityOf } from "../../base/schema/index.ts";

const projects = "/api/v2.0/projects";
const team = `${projects}/team`;

const visibility = async (api: Api) => visibilityOf((await api.call(`GET ${team}`)).json.metadata);
const configure = (api: Api, body: object) => api.call("PUT /api/v2.0/configurations", { body });

check("a project has one visibility, which other settings leave as it is", async (api) => {
  const { authorization } = await api.addUser("outsider");
  for (const [metadata, status, expected] of [
    [{ internal: "true" }, 200, "internal"],
    [{ auto_scan: "true" }, 200, "internal"],
    [{ public: "true", internal: "true" }, 400, "internal"],
    [{ internal: "maybe" }, 400, "internal"],
    [{ public: "true" }, 200, "public"],
    [{ public: "false" }, 200, "private"],
    [{ public: "true", internal: "false" }, 200, "public"],
    [{ internal: "true" }, 200, "internal"],
    [{ internal: "false" }, 200, "private"],
    [{ internal: "true" }, 200, "internal"],
    [{ public: "false" }, 200, "private"],
  ] as const) {
    equal((await api.call(`PUT ${team}`, { body: { metadata } })).status, status);
    equal(await visibility(api), expected);
    const listed = await api.call(`GET ${projects}?name=team`, { authorization });
    equal(listed.json.length, expected === "private" ? 0 : 1);
  }
  await api.call(`POST ${team}/metadatas/`, { body: { internal: "true" } });
  equal(await visibility(api), "internal");
  await api.call(`DELETE ${team}/metadatas/internal`);
  equal(await visibility(api), "private");
});

check("public: false closes an internal project, or is refused if it is ambiguous", async (api) => {
  for (const [body, status, expected] of [
    [{ metadata: { internal: "true", public: "false", auto_scan: "false" } }, 200, "internal"],
    [{ metadata: { auto_scan: "false" } }, 200, "internal"],
    [{ metadata: { public: "false", auto_scan: "true" } }, 400, "internal"],
    [{ public: false, storage_limit: -1 }, 400, "internal"],
    [{ metadata: { internal: "false", public: "false", auto_scan: "false" } }, 200, "private"],
    [{ public: false }, 200, "private"],
  ] as const) {
    await api.call(`PUT ${team}`, { body: { metadata: { internal: "true" } } });
    equal((await api.call(`PUT ${team}`, { body })).status, status);
    equal(await visibility(api), expected);
    equal((await api.call(`GET ${team}`)).json.metadata.auto_scan, "false");
  }
  await api.call(`PUT ${team}`, { body: { metadata: { internal: "true" } } });
  await api.call(`PUT ${team}/metadatas/public`, { body: { public: "false" } });
  equal(await visibility(api), "private");
});

check("public projects can be reserved for administrators", async (api) => {
  const { authorization } = await api.addUser("owner", "projectAdmin");
  const asOwner = (what: string, body: object) => api.call(what, { authorization, body });
  await configure(api, { public_project_restriction: "adminonly" });
  for (const [what, body] of [
    [`POST ${projects}`, { project_name: "new", public: true }],
    [`POST ${projects}`, { project_name: "new", metadata: { public: "1" } }],
    [`PUT ${team}`, { public: true }],
    [`PUT ${team}`, { metadata: { public: "True" } }],
    [`PUT ${team}/metadatas/public`, { public: "t" }],
  ] as const) {
    match((await asOwner(what, body)).text, /FORBIDDEN.*reserved for system administrators/);
  }
  equal(await visibility(api), "private");
  await api.call(`PUT ${team}`, { body: { public: true } });
  equal(
    (await asOwner(`PUT ${team}`, { metadata: { public: "true", auto_scan: "true" } })).status,
    200,
  );
  equal(await visibility(api), "public");
  await asOwner(`PUT ${team}`, { metadata: { internal: "true" } });
  equal(await visibility(api), "internal");
});

check("self-registration without anonymous access is a finding", async (api) => {
  await configure(api, { anonymous_access: false, self_registration: true });
  match(await findingsOf(api, "registration-open"), /config set self_registration false/);
  await configure(api, { self_registration: false });
  equal(await findingsOf(api, "registration-open"), "");
});
