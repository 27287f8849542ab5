import { deepEqual, equal, match } from "node:assert/strict";
import test from "node:test";
import { startReceiver } from "../../delivery/webhooks/testing/receiver.ts";
import { check } from "../api/testing/api-world.ts";
import { findingsOf } from "../api/testing/findings.ts";

check("a provider in use is a finding while it serves a maintenance page", async (api) => {
  let page = "<h1>Back soon</h1>";
  const { url, received } = await startReceiver(test, (response) => response.end(page));
  const found = () => findingsOf(api, "oidc-unreachable");
  const configure = (body: object) => api.call("PUT /api/v2.0/configurations", { body });
  await configure({ oidc_endpoint: url, oidc_name: "Staff", oidc_client_id: "sampan" });
  deepEqual([await found(), received], ["", []]);
  equal((await configure({ auth_mode: "oidc_auth" })).status, 200);
  match(await found(), /did not return JSON/);
  page = JSON.stringify({
    issuer: url,
    jwks_uri: url,
    authorization_endpoint: url,
    token_endpoint: url,
  });
  equal(await found(), "");
});
