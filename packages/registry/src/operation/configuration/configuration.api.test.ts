// The configuration that administrators change at run time, over HTTP.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { admin, check, codeOf } from "../../access/api/testing/api-world.ts";
import { readHarborFile } from "../../access/api/testing/harbor-file.ts";
import type { Need } from "../../access/auth/auth.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { readConfigurationSecret } from "../../access/keys/configuration-secrets.ts";
import { repository } from "../../base/meta/testing/meta-world.ts";

const path = "/api/v2.0/configurations";

check("a setting is shown, changed, and obeyed at once", async ({ call, addUser }) => {
  const ann = await addUser("ann");
  const create = (name: string) =>
    call("POST /api/v2.0/projects", { ...ann, body: { project_name: name } });
  equal((await create("first")).status, 201);
  const before = (await call(`GET ${path}`)).json;
  deepEqual(before.project_creation_restriction, { value: "everyone", editable: true });
  deepEqual(before.auth_mode, { value: "db_auth", editable: true });
  const body = { project_creation_restriction: "adminonly", banner_message: "Closed on Sunday" };
  equal((await call(`PUT ${path}`, { body })).status, 200);
  equal(codeOf(await create("second")), "403 FORBIDDEN");
  const info = (await call("GET /api/v2.0/systeminfo")).json;
  equal(info.project_creation_restriction, "adminonly");
  equal(info.banner_message, "Closed on Sunday");
  equal((await call(`GET ${path}`)).json.token_expiration.value, 30);
});

check("clients read every item that Harbor has, and may send all back", async ({ call }) => {
  const answer = await call(`GET ${path}`);
  const file = readHarborFile();
  const exchange = { ...answer, method: "GET", url: path };
  deepEqual(file?.faults(exchange) ?? [], []);
  const values = Object.entries(answer.json as Record<string, { value?: unknown }>).map(
    ([name, { value }]) => [name, value],
  );
  const body = { ...Object.fromEntries(values), ldap_search_password: "", oidc_client_id: null };
  const sent = await call(`PUT ${path}`, { body });
  deepEqual([sent.status, sent.text], [200, ""]);
});

check("what cannot be, or is not there, is refused with its name", async ({ call }) => {
  const refuse = async (body: unknown, word: RegExp) => {
    const answer = await call(`PUT ${path}`, { body });
    equal(codeOf(answer), "400 BAD_REQUEST", JSON.stringify(body));
    match(answer.json.errors[0].message, word);
  };
  await refuse({ token_expiration: 0 }, /^token_expiration must be between 1 and/);
  await refuse({ token_expiration: "30" }, /whole number/);
  await refuse({ read_only: "true" }, /read_only must be a boolean/);
  await refuse({ project_creation_restriction: "absent" }, /everyone or adminonly/);
  await refuse({ storage_per_project: 0 }, /-1 for no limit/);
  await refuse({ robot_name_prefix: "a:b" }, /robot_name_prefix/);
  await refuse({ auth_mode: "uaa_auth" }, /db_auth or ldap_auth or oidc_auth/);
  await refuse({ uaa_endpoint: "https://x" }, /uaa_endpoint is not supported/);
  await refuse({ oidc_client_secret: "x" }, /set oidc_endpoint first/);
  await refuse({ skip_audit_log_database: true }, /audit_log_forward_endpoint is not set/);
  await refuse({ constructor: "x" }, /is not a known setting/);
  await refuse({ read_only: true, nonsense: 1 }, /nonsense is not a known setting/);
  await refuse([], /object/);
  equal((await call(`GET ${path}`)).json.read_only.value, false);
});

check("the internal configuration has the settings, and no secret", async ({ call }) => {
  const body = {
    token_expiration: 7,
    ldap_url: "ldap://127.0.0.1:1",
    ldap_search_password: "s3cret",
  };
  equal((await call(`PUT ${path}`, { body })).status, 200);
  const { json, text } = await call("GET /api/v2.0/internalconfig");
  deepEqual([json.token_expiration.value, text.includes("s3cret")], [7, false]);
});

check("settings are for administrators", async ({ call, addUser }) => {
  const ann = await addUser("ann");
  equal(codeOf(await call(`GET ${path}`, ann)), "403 FORBIDDEN");
  equal(codeOf(await call(`PUT ${path}`, { ...ann, body: { read_only: true } })), "403 FORBIDDEN");
  equal(codeOf(await call(`GET ${path}`, { authorization: null })), "401 UNAUTHORIZED");
});

check("while the registry is read-only nothing changes but that", async ({ call, auth }) => {
  const push: Need = {
    type: "repository",
    repository: repository("library/app"),
    actions: ["pull", "push"],
  };
  const verdict = async (need: Need) => {
    const caller = { authorization: admin, clientAddress: null, origin: "" };
    const checked = await auth.check(caller, need);
    return checked.ok ? "ok" : checked.error.code;
  };
  equal(await verdict(push), "ok");
  equal((await call(`PUT ${path}`, { body: { read_only: true } })).status, 200);
  equal(await verdict(push), "denied");
  equal(await verdict({ ...push, actions: ["pull"] }), "ok");
  const create = { body: { project_name: "new" } };
  equal(codeOf(await call("POST /api/v2.0/projects", create)), "403 DENIED");
  equal(codeOf(await call("DELETE /api/v2.0/projects/team")), "403 DENIED");
  equal((await call("GET /api/v2.0/projects/team")).status, 200);
  equal((await call("GET /api/v2.0/systeminfo")).json.read_only, true);
  equal((await call(`PUT ${path}`, { body: { read_only: false } })).status, 200);
  equal(await verdict(push), "ok");
  equal((await call("POST /api/v2.0/projects", create)).status, 201);
});

check("registry tokens last as long as the configuration says", async ({ call }) => {
  const lifeS = async () => (await call("GET /service/token")).json.expires_in;
  equal(await lifeS(), 1_800);
  equal((await call(`PUT ${path}`, { body: { token_expiration: 5 } })).status, 200);
  equal(await lifeS(), 300);
});

check("a secret is never returned, and stays with the URL that it was set for", async (api) => {
  const { call, auth, store } = api;
  const put = (body: unknown) => call(`PUT ${path}`, { body });
  const secret = async () =>
    readConfigurationSecret(store, await auth.configuration(), "ldap_search_password");
  await put({ ldap_url: " ldaps://one.test\n", ldap_search_password: "s3cret", ldap_timeout: 0 });
  const { json, text } = await call(`GET ${path}`);
  deepEqual([json.ldap_url.value, json.ldap_timeout.value], [" ldaps://one.test\n", 5]);
  doesNotMatch(text, /s3cret|ldap_search_password/);
  equal((await put({ ldap_url: "ldaps://one.test", ldap_search_password: "" })).status, 200);
  match((await put({ ldap_url: "ldaps://two.test" })).text, /set ldap_search_password in the same/);
  equal(await secret(), "s3cret");
  equal((await put({ ldap_url: "ldaps://two.test", ldap_search_password: "s3cret" })).status, 200);
  equal(await secret(), "s3cret");
  await put({ ldap_url: "" });
  await put({ ldap_url: "ldaps://two.test" });
  equal(await secret(), "");
});

check("login settings are checked, and an expiring token cannot change them", async ({ call }) => {
  for (const body of [
    { ldap_url: "ldap://user:secret@one.test" },
    { ldap_uid: "uid)(cn" },
    { ldap_scope: 3 },
    { oidc_endpoint: "http://login.test" },
    { oidc_endpoint: "https://login.test/.well-known/openid-configuration" },
    { oidc_group_filter: "(" },
    { oidc_extra_redirect_parms: '{"a":1}' },
    { self_registration: true, auth_mode: "ldap_auth" },
  ]) {
    match(
      (await call(`PUT ${path}`, { body })).text,
      new RegExp(`BAD_REQUEST.*${Object.keys(body)[0]}`),
    );
  }
  const token = await call("POST /api/v2.0/users/current/tokens", { body: { name: "short" } });
  const authorization = basic("admin", token.json.secret);
  const put = async (body: unknown) => (await call(`PUT ${path}`, { authorization, body })).status;
  equal(await put({ oidc_admin_group: "mine" }), 403);
  equal(await put({ oidc_admin_group: "", token_expiration: 5 }), 200);
});
