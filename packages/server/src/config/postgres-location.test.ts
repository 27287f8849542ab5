import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { readEnvironment, readFlags, resolveConfig } from "./config.ts";
import { storeLocation } from "./store-location.ts";

function said(flags: Readonly<Record<string, string>>): string {
  const resolved = resolveConfig([readFlags(flags)]);
  return (resolved.ok ? resolved.value.warnings : resolved.error).join("\n");
}

test("a PostgreSQL URL is accepted as people type it, and has a form without its password", () => {
  const cases = [
    [" PostgreSQL://u:pw@db/app\r\n", "postgres://u:pw@db/app", "postgres://u@db/app"],
    ["postgres://u:p@s:s w@db:6432", "postgres://u:p%40s%3As%20w@db:6432", "postgres://u@db:6432"],
    ["postgres://u:a%2Fb@[::1]/app", "postgres://u:a%2Fb@[::1]/app", "postgres://u@[::1]/app"],
    ["postgres://db?password=pw&schema=s", null, "postgres://db?schema=s"],
    ["postgres://db?sslpassword=pw&%70asswd=pw", null, "postgres://db"],
    ["postgres://u@/app?host=/run/postgresql", null, null],
    ["postgres://u:pw@a:1,[::1]:2,b/app", null, "postgres://u@a:1,[::1]:2,b/app"],
    ["postgres://", null, null],
  ] as const;
  for (const [text, url, shown] of cases) {
    const parsed = storeLocation.parse(text);
    const found = parsed.ok && parsed.value !== null && "url" in parsed.value ? parsed.value : null;
    deepEqual([found?.url, found?.withoutPassword], [url ?? text, shown ?? text]);
  }
});

test("an error about the store's location explains it without quoting the password", () => {
  const cases = [
    ["postgres://u:hunter2/x@db/app", /must be percent-encoded/],
    ["postgres://u:12?hunter2@db/app", /must be percent-encoded/],
    ["postgres://u:hunter2#@db/app", /must be percent-encoded/],
    ["postgres://u:hunter2%@db/app", /must be percent-encoded/],
    ["postgres://db?password=a&hunter2", /must be percent-encoded/],
    ["postgres://u:hunter2", /invalid host or port/],
    ["postgres://u:hunter2@db:70000", /invalid host or port/],
    ["postgres://u:hunter2@a:5432,b:0/app", /invalid host or port/],
    ["postgres://u:hunter2@db\n/app", /line break/],
    ["postgre://u:hunter2@db/app", /not a metadata store location; expected embedded, postgres:/],
    ["host=db password=hunter2", /not a metadata store location/],
  ] as const;
  for (const [store, expected] of cases) {
    match(said({ store }), expected);
    doesNotMatch(said({ store }), /hunter2/);
  }
});

test("a password on the command line causes a warning, and one in the environment does not", () => {
  const store = "postgres://u:hunter2@db/app";
  match(said({ store }), /^--store contains a password.*SAMPAN_STORE_PASSWORD/);
  const resolved = resolveConfig([readEnvironment({ SAMPAN_STORE: store }, [])]);
  deepEqual(resolved.ok && resolved.value.warnings, []);
});

test("settings that would be ignored or would contradict the URL are refused", () => {
  const store = "postgres://u@db/app";
  const storePasswordFile = "/password";
  const storeCa = "/ca.pem";
  equal(said({ store: `${store}?sslmode=verify-ca`, storePasswordFile, storeCa }), "");
  match(said({ storePasswordFile }), /no effect without PostgreSQL/);
  match(said({ store: "tikv://pd:2379", storePasswordFile }), /no effect without PostgreSQL/);
  match(said({ store: "postgres://u:p@db", storePasswordFile }), /with the password in --store/);
  for (const mode of ["disable", "Disable", "%20prefer", ""]) {
    match(said({ store: `${store}?sslmode=${mode}`, storeCa }), /cannot be combined with sslmode/);
  }
  match(said({ store: `${store}?sslrootcert=/other.pem`, storeCa }), /with sslrootcert/);
});
