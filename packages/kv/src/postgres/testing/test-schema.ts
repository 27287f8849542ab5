// The store behind SAMPAN_TEST_STORE=postgres: a schema in the database that `npm run postgres` starts.

import { type Env, IoError } from "@sampan/env";
import { openPostgresStore, type PostgresStore } from "../index.ts";

/** Opens the schema of this name, and creates it if necessary. */
export async function openTestSchema(env: Env, schema: string): Promise<PostgresStore> {
  const database = process.env["SAMPAN_TEST_POSTGRES_URL"];
  if (database === undefined) {
    throw new IoError("refused", "no test database is running; use npm run postgres -- PATH");
  }
  return openPostgresStore(env, { url: `${database}?schema=${schema}` });
}
