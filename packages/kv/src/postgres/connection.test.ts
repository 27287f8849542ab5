// Connection settings, passwords and TLS.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { rootCertificates } from "node:tls";
import { inspect } from "node:util";
import { commit } from "../txn/conformance/text.ts";
import { resolveSettings } from "./connection-settings.ts";
import { createCredentials } from "./credentials.ts";
import { startPostgres } from "./testing/server.ts";
import { createTestEnv, openForTest, skip } from "./testing/stores.ts";

function temporaryDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "sampan-postgres-test-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

function credentialsFor(url: string, variables: Record<string, string>) {
  const settings = resolveSettings({ url, variables });
  const env = createTestEnv();
  const { sleep } = env.clock;
  // A busy machine must not look like a file system that hangs.
  env.clock.sleep = (ms, signal) => sleep(ms < 1_000 ? ms : 60_000, signal);
  return createCredentials(env, settings, settings.servers[0] ?? assert.fail());
}

test("URLs are accepted in the forms that providers and cluster managers print", () => {
  const cases: [string, Partial<ReturnType<typeof resolveSettings>>][] = [
    [
      "u:p@ep-a-pooler.test/d?sslmode=require&channel_binding=require&options=endpoint%3Dep-a",
      { channelBinding: "require", serverOptions: "endpoint=ep-a" },
    ],
    [
      "postgres.ref:p@pooler.test:6543/d?pgbouncer=true&connection_limit=1&supa=base-pooler.x",
      { user: "postgres.ref" },
    ],
    ["u@server:p@db.test/d?ssl=true", { user: "u@server", password: "p", sslMode: "require" }],
    ["u@db.test/d?sslmode=verify-full&ssl=true", { sslMode: "verify-full" }],
    [
      "u@db.test/d?sslmode=no-verify&gssencmode=disable&client_encoding=utf8",
      { sslMode: "require" },
    ],
    [
      "u@/d?host=/cloudsql/a:b:c",
      { servers: [{ host: "/cloudsql/a:b:c", hostAddress: null, port: 5432 }] },
    ],
    [
      "u@a:1,[fd00::1]:2,c/d?target_session_attrs=read-write&load_balance_hosts=random",
      {
        address: "postgres://a:1,[fd00::1]:2,c:5432/d?schema=sampan",
        target: "read-write",
        shufflesServers: true,
      },
    ],
    ["u@/d?host=a,b&port=7", { address: "postgres://a:7,b:7/d?schema=sampan" }],
    [
      "u@a/d?sslrootcert=system&sslnegotiation=direct&ssl_min_protocol_version=TLSv1.3",
      { sslMode: "verify-full", sslNegotiation: "direct", tlsVersionMin: "TLSv1.3" },
    ],
    ["u@a/d?keepalives=1&keepalives_idle=30&keepalives_count=3", { keepAliveMs: 30_000 }],
  ];
  for (const [rest, expected] of cases) {
    const settings = resolveSettings({ url: `postgresql://${rest}` });
    assert.deepEqual(settings, { ...settings, ...expected });
  }
});

test("ssl=true weakens nothing, and variables that 0.3.0 ignored are still ignored", () => {
  const url = "postgres://u@db/d?ssl=true";
  const variables = { PGSSLMODE: "verify-full" };
  assert.equal(resolveSettings({ url, variables }).sslMode, "verify-full");
  assert.equal(resolveSettings({ url: `${url}&sslmode=VERIFY-FULL` }).sslMode, "verify-full");
  const ignored = {
    PGHOSTADDR: "192.0.2.1",
    PGREQUIREPEER: "postgres",
    PGSSLCERTMODE: "disable",
    PGSSLNEGOTIATION: "direct",
    PGTARGETSESSIONATTRS: "prefer-standby",
  };
  const usual = resolveSettings({ url, variables: {} });
  assert.deepEqual(resolveSettings({ url, variables: ignored }), usual);
});

test("a store refuses to look for a standby", async (t) => {
  const url = "postgres://u@127.0.0.1:1?target_session_attrs=standby";
  await assert.rejects(openForTest(t, { url }), { code: "invalid", message: /needs the primary/ });
});

test("rotated files are used, and half-written or missing ones are not", async (t) => {
  const directory = temporaryDirectory(t);
  const variables = { PGPASSFILE: join(directory, "pgpass"), PGSSLROOTCERT: join(directory, "ca") };
  const write = (password: string, ca: string) => {
    writeFileSync(variables.PGPASSFILE, `*:*:*:*:${password}`, { mode: 0o600 });
    writeFileSync(variables.PGSSLROOTCERT, ca);
  };
  const [one = "", two = ""] = rootCertificates;
  const credentials = credentialsFor("postgres://u@db", variables);
  const read = () => Promise.all([credentials.password(), credentials.tls()]);
  write("one", one);
  const [, first] = await read();
  write("", `${two}\n${one.slice(0, 100)}`);
  assert.deepEqual(await read(), ["one", first]);
  assert.equal(await credentials.tls(), first);
  write("two", two);
  const [password, second] = await read();
  assert.equal(password, "two");
  assert.notEqual(second, first);
  rmSync(directory, { recursive: true });
  assert.equal(await credentials.password(), "two");
  assert.equal(await credentials.tls(), second);
});

test("a default root certificate counts once it appears, and still after it is lost", async (t) => {
  const variables = { HOME: temporaryDirectory(t) };
  const withMode = (mode: string) => credentialsFor(`postgres://u@db?sslmode=${mode}`, variables);
  await assert.rejects(withMode("verify-ca").tls(), /requires sslrootcert/);
  const credentials = withMode("require");
  assert.equal((await credentials.tls()).rejectUnauthorized, false);
  const root = join(variables.HOME, ".postgresql/root.crt");
  mkdirSync(dirname(root));
  writeFileSync(root, rootCertificates[0] ?? "");
  assert.equal((await credentials.tls()).rejectUnauthorized, true);
  assert.equal((await withMode("no-verify").tls()).rejectUnauthorized, false);
  await assert.rejects(withMode(`require&sslcrl=${root}`).tls(), /holds no PEM CRL/);
  rmSync(root);
  assert.equal((await credentials.tls()).rejectUnauthorized, true);
  await assert.rejects(credentials.anonymousTls(), /root.crt is gone/);
});

test("the URL overrides the variables, which fill in the rest", () => {
  const variables = { PGHOST: "db", PGPORT: "6432", PGUSER: "u", PGPASSWORD: "p", PGDATABASE: "d" };
  const summary = (url: string) => {
    const { address, user, password, sslMode } = resolveSettings({ url, variables });
    return `${address} ${user} ${password} ${sslMode}`;
  };
  assert.equal(summary("postgres://"), "postgres://db:6432/d?schema=sampan u p prefer");
  assert.equal(summary("postgres://me@/x"), "postgres://db:6432/x?schema=sampan me p prefer");
  assert.equal(
    summary(" postgresql://me:a%2Fb@c+d@[::1]:1/x?sslmode=require&schema=s\n"),
    "postgres://[::1]:1/x?schema=s me a/b@c+d require",
  );
  assert.equal(
    summary("postgres:///x?host=/run/db&password=a+b="),
    "postgres://%2Frun%2Fdb:6432/x?schema=sampan u a+b= disable",
  );
  assert.match(summary("postgres://?sslrootcert=system"), /verify-full$/);
});

test("bad settings are explained without showing the password", () => {
  const cases: [string, RegExp][] = [
    ["mysql://u:hunter2@h", /expected postgres:/],
    ["postgres://u:12/hunter2@h/d", /percent-encode/],
    ["postgres://u:a#hunter2@h/d", /percent-encode/],
    ["postgres://u:1?hunter=2@h/d", /unsupported parameter;/],
    ["postgres://u:hunter2@h:99999/d", /port must be/],
    ["postgres://u:hunter2", /malformed/],
    ["postgres://u:hunter2@a,b,c/d?port=1,2", /one for each host/],
    ["postgres://u:hunter2@a,b/d?hostaddr=::1", /one hostaddr for each/],
    ["postgres://u:hunter2@h?channel_binding=yes", /channel_binding must be one of/],
    ["postgres://u:hunter2@h?require_auth=md5,!none", /cannot mix/],
    ["postgres://u:hunter2@h?sslnegotiation=direct", /requires sslmode=require/],
    ["postgres://u:hunter2@h?gssencmode=require", /gssencmode is not supported/],
    ["postgres://u:hunter2@h?sslaccept=strict", /sslaccept is not supported/],
    ["postgres://u:hunter2@h?sslmod=require", /unsupported parameter "sslmod"/],
    ["postgres://u:hunter2@h?sslmode=true", /sslmode must be one of/],
    ["postgres://u:hunter2@h?sslmode=require&sslrootcert=system", /requires sslmode=verify-full/],
    ["postgres://u:hunter2@h?schema=a'b", /the schema must be/],
    ["postgres://h", /set PGUSER/],
  ];
  for (const [url, message] of cases) {
    assert.throws(
      () => resolveSettings({ url }),
      (error) => message.test(String(error)) && !inspect(error).includes("hunter"),
      url,
    );
  }
});

test("a variable that asks for an unsupported protection is refused", () => {
  const url = "postgres://u@h";
  for (const variables of [{ PGGSSENCMODE: "require" }, { PGREQUIRESSL: "1" }]) {
    assert.throws(() => resolveSettings({ url, variables }), /is not supported; unset it/);
  }
  const variables = { PGSSLCRL: "", PGCHANNELBINDING: "prefer", PGGSSENCMODE: "disable" };
  assert.equal(resolveSettings({ url, variables }).sslMode, "prefer");
});

test("the first matching line of a private password file gives the password", async (t) => {
  const file = join(temporaryDirectory(t), "pgpass");
  const lines = ["\uFEFFdb:1:*:u:first", "# comment", "\\:\\:1:*:*:u:a\\:b\\\\", "*:*:d:*:any", ""];
  writeFileSync(file, lines.join("\r\n"), { mode: 0o600 });
  const read = (url: string) => credentialsFor(url, { PGPASSFILE: file }).password();
  assert.equal(await read("postgres://u@db:1/d"), "first");
  assert.equal(await read("postgres://u@[::1]/d"), "a:b\\");
  assert.equal(await read("postgres://v@db:1/d"), "any");
  await assert.rejects(read("postgres://v@db/e"), { code: "denied", message: /PGPASSWORD/ });
  chmodSync(file, 0o644);
  await assert.rejects(read("postgres://u@db:1/d"), /chmod 600/);
});

test("each sslmode has libpq's meaning on a server that requires TLS", { skip }, async (t) => {
  const server = await startPostgres({ tls: true, password: "hunter2" });
  t.after(() => server.close());
  const url = await server.createDatabase();
  const byName = url.replace("127.0.0.1", "localhost");
  const trusted = `sslrootcert=${server.caFile}`;
  const otherCa = join(temporaryDirectory(t), "other.pem");
  writeFileSync(otherCa, rootCertificates[0] ?? "");
  for (const accepted of [
    url,
    `${url}?sslmode=allow`,
    `${url}?sslmode=require`,
    `${byName}?sslmode=verify-ca&${trusted}`,
    `${url}?sslmode=verify-full&${trusted}`,
  ]) {
    await commit(await openForTest(t, { url: accepted }), "a=1");
  }
  for (const refused of [
    `${url}?sslmode=disable`,
    `${url}?sslmode=require&sslrootcert=${otherCa}`,
    `${url}?sslmode=verify-ca&sslrootcert=${otherCa}`,
    `${url}?sslmode=verify-full`,
    `${byName}?sslmode=verify-full&${trusted}`,
    url.replace("hunter2", "hunter3"),
  ]) {
    await assert.rejects(
      openForTest(t, { url: refused }),
      (error) => /code: 'denied'/.test(inspect(error)) && !inspect(error).includes("hunter"),
      refused,
    );
  }
  const variables = { PGSSLMODE: "verify-full", PGSSLROOTCERT: server.caFile ?? "" };
  await openForTest(t, { url, variables });
  await assert.rejects(openForTest(t, { url: byName, variables }), /altnames/);
  const byAddress = `${url.replace("127.0.0.1", "other.test")}?hostaddr=127.0.0.1`;
  await openForTest(t, { url: byAddress });
  await assert.rejects(openForTest(t, { url: byAddress, variables }), /altnames/);
  const system = `${url}?sslrootcert=system`;
  await assert.rejects(openForTest(t, { url: system }), { code: "denied" });
  await openForTest(t, {
    url: system,
    systemCas: () => [readFileSync(variables.PGSSLROOTCERT, "utf8")],
  });
  await assert.rejects(openForTest(t, { url: `${url}?sslrootcert=${otherCa}x` }), /ENOENT/);
  await assert.rejects(openForTest(t, { url: `${url}?dbname=none` }), /create it first/);
});

test("a client certificate is presented, and a Unix socket works", { skip }, async (t) => {
  const server = await startPostgres({ tls: true, settings: { unix_socket_directories: "." } });
  t.after(() => server.close());
  const url = await server.createDatabase();
  const data = dirname(server.caFile ?? "");
  const rules = join(data, "pg_hba.conf");
  const rule = readFileSync(rules, "utf8").trim();
  writeFileSync(rules, `local all all trust\n${rule} clientcert=verify-ca\n`);
  writeFileSync(join(data, "postgresql.conf"), "ssl_ca_file = 'server.crt'\n", { flag: "a" });
  await server.restart();
  await assert.rejects(openForTest(t, { url }), { code: "denied", message: /client certificate/ });
  await openForTest(t, { url: `${url}?sslcert=${data}/server.crt&sslkey=${data}/server.key` });
  await openForTest(t, { url: `${url}?host=${data}&sslmode=require` });
});

test("a server without TLS is refused if TLS is required, as is a standby", { skip }, async (t) => {
  const server = await startPostgres();
  t.after(() => server.close());
  const url = await server.createDatabase();
  await assert.rejects(openForTest(t, { url: `${url}?sslmode=require` }), /not support SSL/);
  const store = await openForTest(t, { url });
  const [row] = await server.query("SHOW data_directory");
  writeFileSync(join(String(row?.["data_directory"]), "standby.signal"), "");
  const snapshot = await store.snapshot();
  await server.restart();
  const refusal = { code: "unavailable", message: /standby/ };
  await assert.rejects(openForTest(t, { url }), refusal);
  await assert.rejects(store.snapshot(), refusal);
  await assert.rejects(snapshot.get(Buffer.from("a")), refusal);
  await assert.rejects(
    store.transact(async () => {}),
    { code: "unavailable" },
  );
  snapshot.release();
});
