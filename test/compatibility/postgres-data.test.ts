// Loads a dump of the schema that a release wrote, and opens it with that release's blobs.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { startPostgres } from "@sampan/kv/postgres/testing";
import { openFixture } from "./fixture.ts";
import { registryReleases } from "./registry-releases.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "needs npm run postgres";

/** full-registry.test.ts always reads the records of every release, on the embedded store. */
const releases = process.env["SAMPAN_SOAK"] === "1" ? registryReleases : registryReleases.slice(-2);

for (const { version, check, downtimeMs } of releases) {
  const name = `a PostgreSQL schema of release ${version} opens with all its data`;
  test(name, { skip }, async (context) => {
    const fixture = await openFixture(context, `postgres-${version}`, downtimeMs);
    const postgres = await startPostgres();
    context.after(() => postgres.close());
    const store = await postgres.createDatabase();
    await postgres.query(await readFile(join(fixture.path, "dump.sql"), "utf8"), store);
    // The store takes its timestamps from the database's clock.
    const offsetMs = fixture.createEnv().clock.now() - Date.now();
    const shiftClock = `CREATE OR REPLACE FUNCTION sampan.wall_ms() RETURNS bigint LANGUAGE sql
      AS $$ SELECT (date_part('epoch', clock_timestamp()) * 1000)::bigint + ${offsetMs} $$`;
    await postgres.query(shiftClock, store);
    await check(context, fixture, "data", { store });
  });
}
