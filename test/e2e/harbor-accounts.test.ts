// Imports replies and rows that were recorded from Harbor 2.16. The two older password hashes, the
// legacy robot and the internal one were written into its database; Harbor accepted those passwords.

import { deepEqual, equal, match, ok, rejects, throws } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import test, { type TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { type Api, Secret } from "@sampan/state";
import {
  type Accounts,
  connectSampan,
  type Finding,
  importRobots,
  importUsers,
  openRows,
  type Row,
  readAccounts,
  withSecrets,
} from "@sampan/state/harbor";
import { root } from "../harness/root.ts";
import { startRegistryWorld } from "./registry-world.ts";

interface Recording {
  readonly logins: Record<string, string>;
  readonly replies: Record<string, unknown>;
  readonly rows: Row[];
}

function load(name: string): Recording & { readonly api: Api } {
  const file = join(root, `test/e2e/testdata/harbor-accounts-${name}.json`);
  const recording: Recording = JSON.parse(readFileSync(file, "utf8"));
  const send: Api["send"] = async (_method, path) => {
    const body = recording.replies[path];
    ok(body !== undefined, `${path} was not recorded`);
    return { status: 200, headers: new Headers(), body, text: JSON.stringify(body) };
  };
  return { ...recording, api: { url: "http://harbor.test", send } };
}

const [local, oidc] = [load("local"), load("oidc")];
const key = Buffer.from("not-a-secure-key");
const lines = (findings: readonly Finding[]) =>
  findings.map((each) => `${each.type} ${each.subject}`);
const changed = (kind: Row["kind"], fields: Partial<Row>) =>
  local.rows.map((row) => (row.kind === kind ? { ...row, ...fields } : row));

async function startSampan(t: TestContext) {
  const world = await startRegistryWorld();
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const { api, close } = connectSampan(env, { url: world.url.origin, credentials: world.admin });
  t.after(close);
  t.after(world.close);
  const status = async (name: string) => {
    const login = Buffer.from(`${name}:${local.logins[name]}`).toString("base64");
    const headers = { authorization: `Basic ${login}` };
    return (await fetch(new URL("/v2/", world.url), { headers })).status;
  };
  return { api, status };
}

test("accounts arrive without the database, and their secrets with it", async (t) => {
  const { api, status } = await startSampan(t);
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "*", access }];
  await api.send("POST", "/robots", {
    name: "c-nodes",
    level: "system",
    duration: -1,
    permissions,
  });
  const run = async (accounts: Accounts, dryRun = false) => {
    const users = await importUsers(api, accounts, { dryRun });
    ok(users.names.has("ann") && users.names.has("Ann") && !users.names.has("a:b"));
    const robots = await importRobots(api, accounts, new Set(["c-nodes"]), { dryRun });
    return lines([...users.findings, ...robots]).sort();
  };
  const always = ["changed user admin", "missing user a:b"];
  const secrets = ["robot c-nodes", "user Ann", "user ann", "user bob", "user carol"].map(
    (name) => `secret ${name}`,
  );
  for (const dryRun of [true, false]) {
    deepEqual(await run(await readAccounts(local.api, null), dryRun), [...always, ...secrets]);
  }
  equal(await status("bob"), 401);

  const accounts = await readAccounts(local.api, openRows(local.rows, key));
  deepEqual(lines(accounts.findings), [
    "missing robot robot$old",
    "changed deleted users",
    "changed internal robots",
  ]);
  deepEqual(await run(accounts), always);
  for (const name of ["ann", "bob", "carol", "robot$c-nodes"]) equal(await status(name), 200, name);

  const users = accounts.users.filter(({ username }) => username !== "bob");
  const origins = new Map(users.map(({ origin, username }) => [origin, username]));
  deepEqual(await run({ ...accounts, users, origins, hasAllUsers: false }), always);
  equal(await status("bob"), 200);
  ok((await run({ ...accounts, users, origins })).includes("changed user bob"));
  equal(await status("bob"), 401);
});

test("LDAP users are not looked up in another directory than Harbor's", async (t) => {
  const { api } = await startSampan(t);
  const users = [{ origin: "harbor/1/3", username: "ann", ldap: true }];
  const settings = { ldap_url: { value: "ldap://directory.test" } };
  const accounts = { ...(await readAccounts(local.api, null)), users, settings };
  const { names, findings } = await importUsers(api, accounts, { dryRun: false });
  equal(names.has("ann"), false);
  match(findings.at(-1)?.message ?? "", /ldap_url differs/);
});

test("an OIDC user has a subject and a CLI secret, and with the database a refresh token", async () => {
  for (const database of [null, openRows(oidc.rows, key)]) {
    const [user] = (await readAccounts(oidc.api, database)).users;
    const { subject, cli_secret, tokens } = user?.oidc ?? {};
    deepEqual([subject, cli_secret], ["id-1", oidc.logins["Ann_Lee"]]);
    equal(Boolean(tokens?.refresh_token), database !== null);
  }
});

test("endpoint secrets are decrypted, and an unreadable one is reported", async () => {
  const endpoint = (kind: Row["kind"]) => ({
    name: local.rows.find((row) => row.kind === kind && row.value)?.name ?? "",
    url: "http://endpoint.test",
  });
  const credential = Secret.placeholder("unknown");
  const given = {
    settings: { ldap_search_password: credential },
    registries: [{ ...endpoint("registry"), password: credential }],
    scanners: [{ ...endpoint("scanner"), credential }],
    preheat_instances: [
      { ...endpoint("preheat instance"), vendor: "dragonfly", auth: "oauth", credential } as const,
    ],
  };
  const filled = async (rows: Row[] | null) => {
    const accounts = await readAccounts(local.api, rows && openRows(rows, key));
    const { document, findings } = withSecrets(given, accounts);
    return {
      ldap: document.settings?.ldap_search_password?.value,
      registry: document.registries?.[0]?.password?.value,
      scanner: document.scanners?.[0]?.credential?.value,
      preheat: document.preheat_instances?.[0]?.credential?.value,
      findings: findings.length,
    };
  };
  const all = {
    ldap: "Ldap-secret-1",
    registry: "Registry-secret-1",
    scanner: "Scanner-secret-1",
    preheat: "Preheat-secret-1",
    findings: 0,
  };
  deepEqual(await filled(local.rows), all);
  deepEqual(await filled(changed("scanner", { value: "plain" })), { ...all, scanner: "plain" });
  const damaged = changed("registry", { value: `<enc-v1>${"A".repeat(64)}` });
  deepEqual(await filled(damaged), { ...all, registry: undefined, findings: 1 });
  equal((await filled(null)).findings, 4);
});

test("a wrong key, an unusable schema and another Harbor's database are refused", async () => {
  for (let number = 0; number < 500; number += 1) {
    throws(
      () => openRows(local.rows, Buffer.from(`${number}`.padEnd(16, "k"))),
      /does not decrypt/,
    );
  }
  throws(() => openRows(local.rows, Buffer.from("short")), /has 5 bytes/);
  ok(openRows(local.rows, Buffer.from(`${key}\r\n`)).find("setting", "oidc_client_secret")?.value);
  throws(() => openRows(changed("schema", { name: "100" }), key), /older than/);
  throws(() => openRows(changed("schema", { value: "true" }), key), /has not finished/);
  const shifted = (ms: number) => {
    const rows = local.rows.map((row) => ({ ...row, created: (row.created ?? 0) + ms }));
    return readAccounts(local.api, openRows(rows, key));
  };
  await rejects(shifted(1), /does not belong to the Harbor/);
  ok((await shifted(5.5 * 3_600_000)).users.every((user) => user.password_hash));
});
