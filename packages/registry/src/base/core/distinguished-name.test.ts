import { equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { dnCharsMax, firstDnValue, isSameDn, normalizeDn } from "./distinguished-name.ts";

test("DNs that LDAP considers equal are the same", () => {
  for (const [a, b] of [
    ["cn=Dev Team,dc=example", " CN = dev   TEAM , DC=Example "],
    ["cn=Doe\\, J,dc=x", "cn=doe\\2C j,dc=x"],
    ["cn=Doe\\, J,dc=x", 'cn="Doe, J";dc=x'],
    ["cn=a+ou=b,dc=x", "OU=b + CN=a,dc=x"],
    ["cn=Lučić", "cn=LU\\C4\\8CI\\c4\\87"],
    ["cn=caf\u00e9", "cn=cafe\u0301"],
    ["commonName=a,OID.2.5.4.11=b", "cn=a,ou=b"],
    ["cn=a=b", "cn=a\\=b"],
    ["cn=\\ a\\ ", "cn=a"],
    ["cn=#04024A69", "cn=#04024a69"],
  ] as const) {
    equal(isSameDn(a, b), true, `${a} and ${b}`);
  }
});

test("DNs of different entries differ", () => {
  for (const [a, b] of [
    ["cn=a,dc=x", "dc=x,cn=a"],
    ["cn=a,dc=x", "cn=a\\,dc=x"],
    ["cn=a,dc=x", "cn=a\uff0cdc=x"],
    ["cn=a+ou=b", "cn=a\\+ou=b"],
    ["cn=a+ou=b", "cn=a,ou=b"],
    ["cn=a b", "cn=ab"],
    ["cn=a\\2cb", "cn=a\\5c2cb"],
    ["cn=#04", "cn=\\#04"],
    ["cn=admins", "cn=admins\\09"],
    ["cn=admins", "cn=\ufeffadmins"],
    ["cn=admins", "cn=admins\\00"],
  ] as const) {
    notEqual(normalizeDn(a), null, a);
    notEqual(normalizeDn(b), null, b);
    equal(isSameDn(a, b), false, `${a} and ${b}`);
  }
});

test("a malformed DN equals nothing", () => {
  const long = `cn=${"a".repeat(dnCharsMax)}`;
  for (const dn of [
    "",
    "admins",
    "cn=",
    "cn= ,dc=x",
    "=a",
    "cn=a,",
    "cn=a,,dc=x",
    "cn=a\\",
    "cn=\\q",
    "cn=\\ff",
    'cn="a',
    "cn=a\0",
    long,
  ]) {
    equal(normalizeDn(dn), null, dn);
    equal(isSameDn(dn, dn), false, dn);
  }
});

test("the first value keeps its case and loses its escapes", () => {
  equal(firstDnValue("CN=Doe\\2C Jane ,dc=x"), "Doe, Jane");
});
