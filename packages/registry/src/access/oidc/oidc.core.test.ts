import { deepEqual, equal, match } from "node:assert/strict";
import test from "node:test";
import {
  type Claims,
  claimOf,
  profileOf,
  usedClaims,
} from "../../base/settings/values/claims.core.ts";
import { groupFilterOf } from "../../base/settings/values/group-filter.core.ts";
import { unsafeUrlReason } from "../../base/settings/values/issuer-url.core.ts";
import { type Secrets, sparesFrom, sparesMax, withNextSpare } from "./grant-secrets.core.ts";
import { configuredParameters, portalPath } from "./redirects.core.ts";

test("a redirect stays on the portal", () => {
  const elsewhere = ["//a.test", "/\\a.test", "/.//a.test", "/\t/a.test", "https://a.test", "a"];
  for (const target of elsewhere) equal(portalPath(target), null, target);
  equal(portalPath("/projects/a b?q=é#x"), "/projects/a%20b?q=%C3%A9#x");
  for (const target of ["", "/c/oidc/logout", `/${"a".repeat(2000)}`]) {
    equal(portalPath(target), "/projects");
  }
});

test("plain HTTP is allowed only on a loopback address", () => {
  for (const url of ["https://a.test", "http://127.0.0.1:1", "http://[::1]", "http://localhost"]) {
    equal(unsafeUrlReason(url), null);
  }
  for (const url of ["http://a.test", "http://127.0.0.1.a.test"]) {
    match(unsafeUrlReason(url) ?? "", /must use https/);
  }
});

test("the request always has the openid scope, and Google gets its own parameters", () => {
  const settings = {
    oidc_endpoint: "https://a.test",
    oidc_scope: "email, offline_access profile",
    oidc_extra_redirect_parms: '{"hd":"a.test","response_mode":"fragment"}',
  };
  deepEqual(configuredParameters(settings), {
    hd: "a.test",
    scope: "openid email offline_access profile",
  });
  deepEqual(configuredParameters({ ...settings, oidc_endpoint: "https://accounts.google.com" }), {
    access_type: "offline",
    prompt: "consent",
    hd: "a.test",
    scope: "openid email profile",
  });
});

test("a profile has the filtered groups, and no unverified email address", () => {
  const settings = {
    oidc_user_claim: "login",
    oidc_groups_claim: "roles",
    oidc_admin_group: "admins",
  };
  const filter = groupFilterOf("^team-", "^team-");
  const roles = ["team-a", "team-a", "admins", 7, ""];
  const claims = { login: "a b", name: "Ann", email: "a@a.test", email_verified: false, roles };
  deepEqual(profileOf("1", claims, settings, filter), {
    subject: "1",
    name: "a_b",
    email: "",
    realName: "Ann",
    groups: [{ type: "oidc", name: "team-a" }],
    admin: true,
  });
  deepEqual(profileOf("1", { roles: "team-b" }, settings, filter).groups, [
    { type: "oidc", name: "team-b" },
  ]);
  equal(profileOf("1", { roles }, { ...settings, oidc_admin_group: "" }, filter).admin, false);
});

test("a claim may be nested, and one at the top level wins", () => {
  const read = (name: string, ...sources: Claims[]) => {
    const settings = { oidc_user_claim: "", oidc_groups_claim: name, oidc_admin_group: "" };
    const used = sources.map((claims) => usedClaims(claims, settings, [name]));
    return claimOf(Object.assign({}, ...used), name);
  };
  const url = "https://a.test/claims";
  const claims = {
    realm: { roles: 1, list: [2], none: null },
    access: { "my.client": { roles: 3 }, my: { client: { roles: 4, other: 5 } } },
    [url]: { roles: 6 },
  };
  const expected = {
    "realm.roles": 1,
    "realm/roles": 1,
    "access.my.client.roles": 3,
    "access/my.client/roles": 3,
    "access/my/client/roles": 4,
    "access.my.client.other": 5,
    [`${url}.roles`]: 6,
    "realm.list.0": undefined,
    "realm.none.roles": undefined,
    "realm.constructor.name": undefined,
    "realm..roles": undefined,
  };
  for (const [name, value] of Object.entries(expected)) equal(read(name, claims), value, name);
  equal(read("realm.roles", { ...claims, "realm.roles": 7 }), 7);
  equal(read("realm.roles", { "realm.roles": 7 }, claims), 7);
  equal(read("realm.roles", claims, { realm: { roles: 8 } }), 8);
  equal(read("realm.roles", claims, { realm: {} }), 1);
});

const tokens: Secrets = {
  accessToken: "access",
  refreshToken: null,
  idToken: "id",
  expiresMs: 1,
  idClaims: {},
  groupHashes: ["dev"],
};

test("a grant falls back to its latest sign-ins, without their claims or ID tokens", () => {
  let secrets = tokens;
  for (let count = 1; count <= sparesMax + 2; count += 1) {
    const spares = sparesFrom(secrets, ["dev", "ops"]);
    secrets = { ...tokens, refreshToken: `${count}`, nonce: "n", idClaims: { count }, spares };
  }
  const tried = [];
  for (let next = withNextSpare(secrets); next !== null; next = withNextSpare(next)) {
    deepEqual([next.idClaims, next.idToken, next.nonce], [secrets.idClaims, null, undefined]);
    tried.push(next.refreshToken);
  }
  deepEqual(tried, ["6", "5", "4", "3", "2"]);
});

test("an earlier access token replaces only an access token", () => {
  const spares = sparesFrom(tokens, ["dev"]);
  equal(withNextSpare({ ...tokens, accessToken: "later", spares })?.accessToken, "access");
  equal(withNextSpare({ ...tokens, refreshToken: "rejected", spares }), null);
});
