import { deepEqual, equal, match } from "node:assert/strict";
import test from "node:test";
import { profileOf } from "./claims.core.ts";
import { groupFilterOf } from "./group-filter.core.ts";
import { unsafeUrlReason } from "./issuer-url.core.ts";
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
