import { equal, throws } from "node:assert/strict";
import test from "node:test";
import { parseServerUrls } from "../../base/settings/values/servers.core.ts";
import { parseFilter } from "./filters.ts";
import { isInScope } from "./settings.core.ts";

test("a server's URL is accepted in the forms that Harbor accepts, and so is a list", () => {
  const cases = {
    "LDAP.example.com": "ldap://ldap.example.com:389",
    " ldaps://example.com/ ": "ldaps://example.com:636",
    "example.com:636": "ldaps://example.com:636",
    "ldap://[::1]:1389": "ldap://[::1]:1389",
    "https://example.com": undefined,
    "ldap://me:secret@example.com": undefined,
    "": undefined,
    "ldap://a/ou=My People, dc=x": "ldap://a:389",
    "ldap://a/dc=x,dc=y, ldap://b/dc=x\nc": "ldap://a:389 ldap://b:389 ldap://c:389",
    "a b,c ;\r\n\t[::1], A:389,": "ldap://a:389 ldap://b:389 ldap://c:389 ldap://[::1]:389",
    "ldaps://a/, b:3269 LDAP://c": "ldaps://a:636 ldaps://b:3269 ldap://c:389",
    "ldap://a/ou = People, dc = x": "ldap://a:389",
    "ldap://a/ ou=My People": "ldap://a:389",
    "ldap://a/My People": "ldap://a:389",
    "ldap://a/ b/": "ldap://a:389 ldap://b:389",
    "ldap://a/dc=x?uid?sub?(ou=staff)": undefined,
    "ldap://a: 636": undefined,
    "ldap://a ou=My People": undefined,
    "a, https://b": undefined,
    "a, me:secret@b": undefined,
    "ldap:// a": undefined,
    " , ": undefined,
    "a b c d e f g h i": undefined,
  };
  for (const [text, href] of Object.entries(cases)) {
    equal(parseServerUrls(text)?.join(" "), href, text);
  }
});

test("a scope compares whole components of a DN", () => {
  equal(isInScope("CN=a, OU=Groups,dc=x", "ou=groups,dc=x", "one"), true);
  equal(isInScope("cn=a,ou=b,ou=groups,dc=x", "ou=groups,dc=x", "one"), false);
  equal(isInScope("cn=a,ou=b,ou=groups,dc=x", "ou=groups,dc=x", "sub"), true);
  equal(isInScope("cn=a,ou=groups,dc=x", "ou=groups,dc=x", "base"), false);
  equal(isInScope("cn=a\\,ou=groups,dc=x", "ou=groups,dc=x", "sub"), false);
  equal(isInScope("dc=x", "ou=groups,dc=x", "sub"), false);
});

test("a filter is accepted as people write it, and an invalid one names its setting", () => {
  const cases = {
    "": "(objectClass=*)",
    " objectClass=person ": "(objectClass=person)",
    "&(a=1)(b=2)": "(&(a=1)(b=2))",
    "(&\r\n  (a=x y)\r\n  (! (b=2) )\r\n)": "(&(a=x y)(!(b=2)))",
    "(ou=B\\c3\\bcro \\28EU\\29)": "(ou=Büro \\28EU\\29)",
  };
  for (const [text, filter] of Object.entries(cases)) {
    equal(String(parseFilter("ldap_filter", text)), filter);
  }
  for (const text of ["(&(a=1)", "(a=1))", "(a=1)(b=2)", "person", "(a=\\z)"]) {
    throws(() => parseFilter("ldap_filter", text), /ldap_filter is not a valid LDAP filter/, text);
  }
});
