// Loads a dump of the schema that release 0.2.0 wrote, and opens it with that release's blobs.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { startPostgres } from "@sampan/kv/postgres/testing";
import { checkFullRegistry } from "./full-registry.ts";
import { createSandbox } from "./sandbox.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "run it with npm run postgres";

test("a PostgreSQL schema of release 0.2.0 opens with all its data", { skip }, async (context) => {
  const sandbox = await createSandbox(context);
  const fixture = await sandbox.unpack("postgres-0.2.0");
  const postgres = await startPostgres();
  context.after(() => postgres.close());
  const store = await postgres.createDatabase();
  await postgres.query(await readFile(join(fixture, "dump.sql"), "utf8"), store);
  await checkFullRegistry(context, sandbox, {
    fixture,
    data: join(fixture, "data"),
    flags: { store },
  });
});
