// The files in ~/.postgresql, with psql as the control.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { readPostgres } from "./index.ts";
import { findPostgres } from "./testing/programs.ts";
import { startPostgres } from "./testing/server.ts";
import { createTestEnv, skip } from "./testing/stores.ts";

test("the default TLS files admit and refuse servers as they do in psql", { skip }, async (t) => {
  const server = await startPostgres({ tls: true, settings: { ssl_ca_file: "server.crt" } });
  t.after(() => server.close());
  const [open, guarded] = [await server.createDatabase(), await server.createDatabase()];
  const data = dirname(server.caFile ?? "");
  const rules = ["hostssl test_2 all all trust clientcert=verify-ca", "host test_1 all all trust"];
  writeFileSync(join(data, "pg_hba.conf"), rules.join("\n"));

  const openssl = (line: string) =>
    execFileSync("openssl", line.split(" "), { cwd: data, stdio: "pipe" });
  const authority = (name: string, line: string) =>
    openssl(`ca -config ca.cnf -name ca -md sha256 -cert ${name}.crt -keyfile ${name}.key ${line}`);
  writeFileSync(join(data, "ca.cnf"), "[ca]\ndatabase = index\ndefault_crl_days = 2\n");
  writeFileSync(join(data, "index"), "");
  mkdirSync(join(data, "lists"));
  openssl("req -x509 -newkey ed25519 -nodes -subj /CN=other -keyout other.key -out other.crt");
  authority("other", "-gencrl -out both.crl");
  appendFileSync(join(data, "both.crl"), authority("server", "-gencrl"));
  // Recent versions of OpenSSL do not check a self-signed certificate for revocation.
  const issued = "-CA server.crt -CAkey server.key -addext subjectAltName=IP:127.0.0.1";
  openssl(`req -x509 -key server.key -subj /CN=database ${issued} -out issued.crt`);
  appendFileSync(join(data, "postgresql.auto.conf"), "ssl_cert_file = 'issued.crt'\n");
  await server.restart();
  authority("server", "-revoke issued.crt");
  authority("server", "-gencrl -out lists/revoked.crl");
  openssl("rehash lists");

  const trusted = { "root.crt": "server.crt" };
  const revoked = { "root.crl": "lists/revoked.crl" };
  const identity = (name: string) => ({
    "postgresql.crt": `${name}.crt`,
    "postgresql.key": `${name}.key`,
  });
  const cases: [url: string, files: Record<string, string>, connects: boolean, psql?: boolean][] = [
    [`${open}?sslmode=verify-full`, trusted, true],
    [`${open}?sslmode=verify-ca`, trusted, true],
    [`${open}?sslmode=verify-ca`, {}, false],
    [`${open}?sslmode=require`, { "root.crt": "other.crt" }, false],
    [`${open}?sslmode=require&sslrootcert=${server.caFile}`, { "root.crt": "other.crt" }, true],
    [`${open}?sslmode=require`, { ...trusted, "root.crl": "both.crl" }, true],
    [`${open}?sslmode=require`, { ...trusted, ...revoked }, false],
    [`${open}?sslmode=require`, revoked, true],
    [`${open}?sslmode=require&sslrootcert=${server.caFile}`, revoked, false],
    [`${open}?sslmode=require&sslcrl=${data}/both.crl`, { ...trusted, ...revoked }, true],
    [`${open}?sslmode=require&sslcrldir=${data}/lists`, trusted, false],
    [open, { "root.crt": "other.crt" }, true],
    // Unlike psql, the client tries again without a default certificate that the server rejects.
    [`${open}?sslmode=require`, identity("other"), true, false],
    [open, { "postgresql.crt": "other.crt" }, true],
    [guarded, {}, false],
    [guarded, identity("other"), false],
    [guarded, identity("server"), true],
    [`${guarded}?sslcert=${server.caFile}`, { "postgresql.key": "server.key" }, true],
  ];
  const env = createTestEnv();
  for (const [url, files, connects, inPsql = connects] of cases) {
    const HOME = mkdtempSync(join(data, "home-"));
    mkdirSync(join(HOME, ".postgresql"));
    for (const [name, source] of Object.entries(files)) {
      writeFileSync(join(HOME, ".postgresql", name), readFileSync(join(data, source)), {
        mode: 0o600,
      });
    }
    const variables = { HOME, LD_LIBRARY_PATH: process.env["LD_LIBRARY_PATH"] };
    const psql = spawnSync(`${findPostgres()}/psql`, ["-Xw", url, "-c", "SELECT"], {
      env: variables,
    });
    const query = readPostgres(env, { url, variables, timeoutMs: 30_000 }, ["SELECT"]);
    const error = await query.then(() => null, String);
    const context = `${url} ${JSON.stringify(files)}: ${psql.stderr} ${error}`;
    assert.deepEqual([psql.status === 0, error === null], [inPsql, connects], context);
  }
});
