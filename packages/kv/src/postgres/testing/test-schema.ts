// The store behind SAMPAN_TEST_STORE=postgres: a schema in the database that `npm run postgres` starts.

import { randomUUID } from "node:crypto";
import { type Env, IoError } from "@sampan/env";
import { openPostgresStore, type PostgresStore } from "../index.ts";

const schemas = new WeakMap<object, string>();

/** Opens the same schema whenever `owner` is the same object. */
export async function openSchemaOf(env: Env, owner: object): Promise<PostgresStore> {
  const database = process.env["SAMPAN_TEST_POSTGRES_URL"];
  if (database === undefined) {
    throw new IoError("refused", "no test database is running; use npm run postgres -- PATH");
  }
  const schema = schemas.get(owner) ?? `test-${randomUUID()}`;
  schemas.set(owner, schema);
  return openPostgresStore(env, { url: `${database}?schema=${schema}` });
}
