// The store and a registry behind a real PgBouncer in transaction mode.

import { deepEqual, equal } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { openPostgresStore } from "@sampan/kv/postgres";
import { startPostgres } from "@sampan/kv/postgres/testing";
import { isInstalled, startDaemon } from "../harness/command.ts";
import { newFolder, spawnRegistry } from "./registry-process.ts";

const skip =
  process.env["SAMPAN_TEST_POSTGRES"] === "1"
    ? !isInstalled("pgbouncer") && "PgBouncer is not installed"
    : "needs npm run postgres";

/** Returns the URL of a database whose sessions are reset after every transaction. */
async function startPooledDatabase(t: TestContext): Promise<string> {
  const server = await startPostgres();
  t.after(() => server.close());
  await server.query("CREATE ROLE sampan LOGIN");
  await server.query("CREATE DATABASE registry OWNER sampan");
  const port = await freePort();
  const folder = newFolder();
  const [file, logFile] = [join(folder, "pgbouncer.ini"), join(folder, "log")];
  const settings = [
    "[databases]",
    `registry = host=127.0.0.1 port=${server.port} user=sampan`,
    "[pgbouncer]",
    "listen_addr = 127.0.0.1",
    `listen_port = ${port}`,
    "unix_socket_dir =",
    "auth_type = any",
    "pool_mode = transaction",
    "default_pool_size = 2",
    "server_round_robin = 1",
    "server_reset_query_always = 1",
  ];
  writeFileSync(file, settings.join("\n"));
  const user = process.getuid?.() === 0 ? ["--user", "nobody"] : [];
  const pooler = startDaemon("pgbouncer", [...user, file], { logFile });
  t.after(() => pooler.stop());
  await pooler.ready(() => pooler.output().includes("process up"));
  return `postgres://sampan@127.0.0.1:${port}/registry`;
}

test("two stores lose no update through a pooler, and a snapshot keeps its state", {
  skip,
}, async (t) => {
  const url = await startPooledDatabase(t);
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const open = () => openPostgresStore(env, { url });
  const stores = await Promise.all([open(), open()]);
  const key = Buffer.from("counter");
  const before = await stores[0].longSnapshot();
  const outcomes = await Promise.all(
    stores.flatMap((store) =>
      Array.from({ length: 20 }, () =>
        store.transact(async (transaction) => {
          const count = Number((await transaction.get(key))?.toString() ?? 0);
          transaction.put(key, Buffer.from(String(count + 1)));
        }),
      ),
    ),
  );
  const committed = outcomes.filter(({ type }) => type === "committed").length;
  const after = await stores[1].snapshot();
  equal((await after.get(key))?.toString(), String(committed));
  equal(await before.get(key), null);
  before.release();
  after.release();
  await Promise.all(stores.map((store) => store.close()));
});

test("a registry works through a pooler, as a user who only owns the database", {
  skip,
}, async (t) => {
  const url = await startPooledDatabase(t);
  const registry = await spawnRegistry(t, newFolder(), { SAMPAN_STORE: url });
  await registry.ready();
  await Promise.all(["a1", "a2", "a3"].map((name) => registry.addProject(name)));
  deepEqual(await registry.projects(), ["a1", "a2", "a3", "library"]);
  await registry.stop();
});
