import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { changeOf, missingFields } from "./fields.ts";

const stored = {
  auth_mode: "db_auth",
  self_registration: true,
  ldap_url: "",
  ldap_scope: 2,
  oidc_name: "",
};
const items = Object.fromEntries(
  Object.entries(stored).map(([name, value]) => [name, { value, editable: true }]),
);

test("only the changed settings of the selected provider are saved", () => {
  const edits = {
    ldap_url: " ldaps://ldap.example.com ",
    ldap_scope: "1",
    ldap_search_password: " secret ",
    oidc_name: "Staff",
  };
  deepEqual(changeOf(items, edits), {});
  deepEqual(changeOf(items, { ...edits, auth_mode: "ldap_auth" }), {
    auth_mode: "ldap_auth",
    ldap_url: "ldaps://ldap.example.com",
    ldap_search_password: " secret ",
    ldap_scope: 1,
    self_registration: false,
  });
});

test("an empty secret and a value that was changed back are not saved", () => {
  const ldap = { ...items, auth_mode: { value: "ldap_auth", editable: true } };
  deepEqual(
    changeOf(ldap, { auth_mode: "ldap_auth", ldap_scope: "2", ldap_search_password: "" }),
    {},
  );
});

test("a nested claim that was typed again is saved", () => {
  const oidc = {
    auth_mode: { value: "oidc_auth", editable: true },
    oidc_groups_claim: { value: "realm_access.roles", editable: true },
  };
  const edits = { oidc_groups_claim: "realm_access.roles" };
  deepEqual([changeOf(oidc, {}), changeOf(oidc, edits)], [{}, edits]);
});

test("a provider needs the fields without which no login succeeds", () => {
  const ldap = { auth_mode: "ldap_auth", ldap_url: " ", ldap_uid: "cn" };
  deepEqual(missingFields(ldap), ["ldap_url", "ldap_base_dn"]);
  deepEqual(missingFields({ auth_mode: "oidc_auth" }), ["oidc_endpoint", "oidc_client_id"]);
  deepEqual(missingFields({ auth_mode: "db_auth" }), []);
});
