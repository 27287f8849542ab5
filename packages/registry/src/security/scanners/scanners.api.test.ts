// Scanner registrations through the management API.

import assert from "node:assert/strict";
import test from "node:test";
import { type Api, check, codeOf } from "../../access/api/testing/api-world.ts";
import { findingsOf } from "../../access/api/testing/findings.ts";
import { under } from "../../base/meta/keys.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { builtIn } from "./registration.core.ts";
import { registrations } from "./registrations.store.ts";
import { adapterMetadata, startAdapter, type TestAdapter } from "./testing/adapter-server.ts";

const base = "/api/v2.0/scanners";
const ofTeam = "/api/v2.0/projects/team/scanner";

function checkWithAdapter(name: string, body: (api: Api, adapter: TestAdapter) => Promise<void>) {
  check(name, async (api) => body(api, await startAdapter(test)));
}

async function register(api: Api, body: object): Promise<{ path: string; uuid: string }> {
  const created = await api.call(`POST ${base}`, { body: { name: "example", ...body } });
  assert.equal(created.status, 201, created.text);
  const path = created.headers.get("location") ?? "";
  return { path, uuid: path.slice(base.length + 1) };
}

async function names(api: Api, path: string): Promise<string[]> {
  return (await api.call(`GET ${path}`)).json.map(({ name }: { name: string }) => name);
}

check("the built-in scanner is listed, the default, healthy and immutable", async (api) => {
  const [only, ...others] = (await api.call(`GET ${base}`)).json;
  assert.deepEqual(
    [only.name, only.is_default, only.health, others],
    ["Sampan", true, "healthy", []],
  );
  assert.deepEqual((await api.call(`GET ${ofTeam}`)).json, { ...only, sampan_chosen: false });
  const path = `${base}/${only.uuid}`;
  assert.equal((await api.call(`GET ${path}/metadata`)).json.scanner.version, "1.2.3");
  assert.equal((await api.call(`POST ${base}/ping`, { body: only })).status, 200);
  assert.equal(codeOf(await api.call(`PUT ${path}`, { body: only })), "403 FORBIDDEN");
  assert.equal(codeOf(await api.call(`DELETE ${path}`)), "403 FORBIDDEN");
  assert.equal(codeOf(await api.call(`GET ${base}/no%00such`)), "404 NOT_FOUND");
});

checkWithAdapter("a scanner is registered, listed, updated and deleted", async (api, adapter) => {
  const { url } = adapter;
  const { path } = await register(api, { url: `${url}/`, description: "first" });
  const { json } = await api.call(`GET ${path}`);
  assert.deepEqual([json.url, json.health, json.vendor], [url, "healthy", "Example Inc."]);
  assert.deepEqual((await api.call(`GET ${path}/metadata`)).json.scanner, adapterMetadata.scanner);
  assert.deepEqual(await names(api, base), ["Sampan", "example"]);
  for (const query of ["name=XAM", "ex_name=example", "description=fir", "q=is_default=false"]) {
    assert.deepEqual(await names(api, `${base}?${query}`), ["example"], query);
  }
  assert.deepEqual(await names(api, `${ofTeam}/candidates?page_size=1&page=2`), ["example"]);
  const sameUrl = await api.call(`POST ${base}`, { body: { name: "other", url } });
  assert.equal(codeOf(sameUrl), "409 CONFLICT");
  const sameName = await api.call(`PUT ${path}`, { body: { name: "Sampan", url } });
  assert.equal(codeOf(sameName), "409 CONFLICT");
  adapter.override = () => ({ status: 500, body: { error: { message: "no database" } } });
  assert.equal((await api.call(`GET ${path}`)).json.health, "unhealthy");
  assert.match((await api.call(`GET ${path}/metadata`)).text, /returned 500 .*: no database/);
  assert.equal((await api.call(`PUT ${path}`, { body: { name: "renamed", url } })).status, 200);
  assert.equal((await api.call(`DELETE ${path}`)).json.name, "renamed");
  assert.deepEqual(await names(api, base), ["Sampan"]);
});

checkWithAdapter("credentials are sent, sealed and bound to their URL", async (api, adapter) => {
  const { url } = adapter;
  const sent = () => adapter.requests.at(-1)?.headers ?? {};
  const { path } = await register(api, { url, auth: "Basic", access_credential: "u:hunter2" });
  assert.equal(sent().authorization, `Basic ${Buffer.from("u:hunter2").toString("base64")}`);
  const stored = await withSnapshot(api.store, (reader) =>
    reader.scan(under("SV"), { limit: 100 }),
  );
  const shown = await api.call(`GET ${path}`);
  assert.doesNotMatch(shown.text + Buffer.concat(stored.map(({ value }) => value)), /hunter2/);
  const put = (change: object) => api.call(`PUT ${path}`, { body: { ...shown.json, ...change } });
  assert.match((await put({ url: `${url}/other` })).text, /required if the url changes/);
  await put({ auth: "Bearer" });
  await api.call(`GET ${path}`);
  assert.equal(sent().authorization, "Bearer u:hunter2");
  await put({ auth: "APIKey", access_credential: "key" });
  await api.call(`GET ${path}`);
  assert.deepEqual([sent()["x-scanneradapter-api-key"], sent().authorization], ["key", undefined]);
  await put({ auth: "" });
  assert.match((await put({ auth: "Bearer" })).text, /access_credential is required/);
});

checkWithAdapter("invalid settings and unusable adapters are rejected", async (api, adapter) => {
  const { url } = adapter;
  const rejected = async (change: object, reason: RegExp) => {
    for (const path of [base, `${base}/ping`]) {
      const answer = await api.call(`POST ${path}`, { body: { name: "a", url, ...change } });
      assert.equal(codeOf(answer), "400 BAD_REQUEST");
      assert.match(answer.json.errors[0].message, reason);
    }
  };
  await rejected({ name: " " }, /name must not be empty/);
  await rejected({ url: "ftp://a" }, /must start with http/);
  await rejected({ url: url.replace("//", "//u:p@") }, /must not contain credentials/);
  await rejected({ use_internal_addr: true }, /use_internal_addr is not supported/);
  await rejected({ auth: "Digest" }, /auth must be/);
  await rejected({ auth: "Basic", access_credential: "x" }, /USER:PASSWORD/);
  await rejected({ auth: "Bearer", access_credential: "a\r\nb" }, /printable ASCII/);
  assert.equal(adapter.requests.length, 0);
  const answers = [
    [{ status: 401, body: "private text" }, /401 to the metadata request; check its access/],
    [{ status: 302, headers: { Location: "/x" } }, /returned 302/],
    [{ status: 200, body: "private text" }, /request is not JSON$/],
    [{ status: 200, body: "x".repeat(300_000) }, /larger than 262144 bytes/],
    [{ status: 200, body: { scanner: null } }, /lacks the scanner's name/],
    [{ status: 200, body: { ...adapterMetadata, capabilities: null } }, /does not produce/],
  ] as const;
  for (const [answer, reason] of answers) {
    adapter.override = () => answer;
    await rejected({}, reason);
  }
  assert.deepEqual(await names(api, base), ["Sampan"]);
});

checkWithAdapter("a project uses its own scanner, or else the default", async (api, { url }) => {
  const { path, uuid } = await register(api, { url });
  const used = async (path = ofTeam) => (await api.call(`GET ${path}`)).json.name;
  const choose = (uuid: string) => api.call(`PUT ${ofTeam}`, { body: { uuid } });
  assert.equal(await used(), "Sampan");
  await api.call(`PATCH ${path}`, { body: { is_default: true } });
  assert.equal(await used(), "example");
  assert.deepEqual(await names(api, `${base}?q=is_default=true`), ["example"]);
  await choose(builtIn.uuid);
  assert.equal(await used(), "Sampan");
  assert.equal(codeOf(await choose("none")), "404 NOT_FOUND");
  await api.call("DELETE /api/v2.0/projects/team");
  await api.call("POST /api/v2.0/projects", { body: { project_name: "team" } });
  assert.equal(await used(), "example");
  assert.equal((await choose(uuid)).status, 200);
  await api.call(`PUT ${path}`, { body: { name: "example", url, disabled: true } });
  assert.match((await choose(uuid)).text, /scanner example is disabled/);
  await api.call(`DELETE ${path}`);
  assert.equal(await used(), "Sampan");
});

checkWithAdapter("a failing scanner is a finding only while it is in use", async (api, adapter) => {
  const found = () => findingsOf(api, "scanner-unreachable");
  const { path, uuid } = await register(api, { url: adapter.url });
  adapter.override = () => ({ status: 500, body: { error: { message: "t0ken" } } });
  const requests = adapter.requests.length;
  assert.deepEqual([await found(), adapter.requests.length], ["", requests]);
  await api.call(`PUT ${ofTeam}`, { body: { uuid } });
  assert.match(await found(), /returned 500\. .*scanner update example --address/);
  await api.call(`PUT ${path}`, { body: { name: "example", url: (await startAdapter(test)).url } });
  assert.equal(await found(), "");
});

checkWithAdapter("a repaired scanner has no metadata until it is updated", async (api, { url }) => {
  const { path, uuid } = await register(api, { url });
  const key = Buffer.from(registrations.key(uuid));
  await api.store.transact(async (transaction) => transaction.put(key, Buffer.from("{")));
  const body = { key: key.toString("base64url") };
  await api.call("POST /api/v2.0/system/store/repair-record", { body });
  const refused = await api.call(`GET ${path}/metadata`);
  assert.equal(refused.status, 404);
  assert.match(refused.text, /update or delete the scanner/);
  await api.call(`PUT ${path}`, { body: { name: "example", url } });
  assert.equal((await api.call(`GET ${path}/metadata`)).status, 200);
});
