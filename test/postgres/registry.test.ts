// A registry process on a real PostgreSQL server. `npm run postgres` runs these tests.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { startPostgres } from "@sampan/kv/postgres/testing";
import { waitFor } from "../harness/wait.ts";
import { newFolder, sampan, spawnRegistry } from "./registry-process.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "needs npm run postgres";
const password = "hunter2/@:%#? é";

test("a registry waits for its database, outlasts a crash of it, and never shows the password", {
  skip,
}, async (t) => {
  const server = await startPostgres({ password });
  t.after(() => server.close());
  const url = await server.createDatabase();
  await server.stop();
  const data = newFolder();
  const registry = await spawnRegistry(t, data, { SAMPAN_STORE: url, SAMPAN_STORE_WAIT: "5m" });
  await waitFor("the warning", () => registry.log().includes("waiting for the metadata database"));
  await server.restart();
  await registry.ready();
  await registry.addProject("before");

  await server.kill();
  await waitFor("not ready", async () => (await registry.probe("/readyz")).status === 503);
  equal((await registry.probe("/healthz")).status, 200);
  const refused = await registry.api("/projects", { project_name: "during" });
  equal(refused.status, 503);
  await server.restart();
  await registry.ready();
  await registry.addProject("after");
  deepEqual(await registry.projects(), ["after", "before", "library"]);

  const status = await (await registry.api("/system/kv")).text();
  const debug = await registry.probe("/debug");
  await registry.stop();
  const note = readFileSync(join(data, "STORE"), "utf8");
  for (const text of [status, debug.text, note, registry.log()]) {
    match(text, new RegExp(`127\\.0\\.0\\.1:${server.port}`));
    doesNotMatch(text, /hunter2/);
  }
  doesNotMatch(await refused.text(), /hunter2/);

  // The command finds the database in the directory, and takes the password from the environment.
  const reset = ["user", "reset-password", "admin", "--data", data];
  match((await sampan(reset, {})).stderr, /requires a password.*SAMPAN_STORE_PASSWORD/);
  match((await sampan(reset, { PGPASSWORD: password })).stdout, /admin has a new password/);
});

test("a data directory refuses any store but its own", { skip }, async (t) => {
  const server = await startPostgres();
  t.after(() => server.close());
  const url = await server.createDatabase();
  const refusal = async (data: string, store: string) =>
    (await spawnRegistry(t, data, { SAMPAN_STORE: store })).refusal();
  const data = newFolder();
  const first = await spawnRegistry(t, data, { SAMPAN_STORE: url });
  await first.ready();
  await first.stop();
  match(
    await refusal(data, `${url}?schema=other`),
    /is in another database, last seen at postgres:/,
  );
  match(await refusal(data, "embedded"), /start with --store postgres:/);

  const embedded = newFolder();
  const local = await spawnRegistry(t, embedded, {});
  await local.ready();
  await local.stop();
  match(await refusal(embedded, url), /move it with sampan backup create/);
});

test("--store-ca verifies the server, and the password can come from a file", {
  skip,
}, async (t) => {
  const server = await startPostgres({ tls: true, password });
  t.after(() => server.close());
  const stranger = await startPostgres({ tls: true });
  t.after(() => stranger.close());
  const passwordFile = join(newFolder(), "password");
  writeFileSync(passwordFile, `\uFEFF${password}\r\n`);
  const variables = {
    SAMPAN_STORE: `postgresql://postgres@127.0.0.1:${server.port}/postgres`,
    SAMPAN_STORE_CA: server.caFile ?? "",
    SAMPAN_STORE_PASSWORD_FILE: passwordFile,
  };
  const start = (changes = {}) => spawnRegistry(t, newFolder(), { ...variables, ...changes });
  const refusal = async (changes: object) => (await start(changes)).refusal();

  match(await refusal({ SAMPAN_STORE_CA: stranger.caFile }), /self.signed certificate/);
  const otherName = variables.SAMPAN_STORE.replace("127.0.0.1", "localhost");
  match(await refusal({ SAMPAN_STORE: otherName }), /does not match certificate/);
  const wrong = await refusal({ SAMPAN_STORE_PASSWORD_FILE: "", SAMPAN_STORE_PASSWORD: "hunter3" });
  match(wrong, /password authentication failed/);
  doesNotMatch(wrong, /hunter/);

  const data = newFolder();
  const ca = join(newFolder(), "ca.pem");
  copyFileSync(variables.SAMPAN_STORE_CA, ca);
  const registry = await spawnRegistry(t, data, { ...variables, SAMPAN_STORE_CA: ca });
  await registry.ready();
  await registry.addProject("encrypted");
  await server.query("ALTER ROLE postgres PASSWORD 'rotated'");
  writeFileSync(passwordFile, "rotated\n");
  await server.restart();
  await waitFor("the new password", async () => (await registry.api("/projects")).ok);
  await registry.stop();

  // A command that finds the database in the directory verifies it too.
  const reset = () =>
    sampan(["user", "reset-password", "admin", "--data", data], { PGPASSWORD: "rotated" });
  match((await reset()).stdout, /admin has a new password/);
  copyFileSync(stranger.caFile ?? "", ca);
  match((await reset()).stderr, /self.signed certificate/);
});
