import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import { after } from "node:test";
import { check } from "../api/testing/api-world.ts";
import { startProvider } from "../oidc/testing/provider.ts";
import { findGroupsById } from "./group-records.store.ts";
import { ensureGroups, putGroup } from "./groups.store.ts";

check("groups of an earlier issuer are a finding until they are moved", async ({ call, store }) => {
  const health = async () => (await call("GET /api/v2.0/system/health?refresh=true")).text;
  const provider = await startProvider("http://127.0.0.1");
  after(() => provider.close());
  const body = {
    auth_mode: "oidc_auth",
    oidc_name: "sso",
    oidc_endpoint: provider.issuer,
    oidc_client_id: "sampan",
    oidc_scope: "openid",
  };
  const configured = await call("PUT /api/v2.0/configurations", { body });
  equal(configured.status, 200, configured.text);
  const issuer = `${provider.issuer}/old`;
  const ids = await ensureGroups(store, [{ type: "oidc", name: "dev" }], {
    actor: "admin",
    nowMs: 1,
  });
  ok(ids.ok);
  await store.transact(async (at) => {
    for (const group of await findGroupsById(at, ids.value)) putGroup(at, { ...group, issuer });
  });
  match(await health(), /reach no user: dev/);
  await call("POST /api/v2.0/system/oidc/move-accounts", {
    body: { from: issuer, groups_only: true },
  });
  doesNotMatch(await health(), /reach no user: dev/);
});
