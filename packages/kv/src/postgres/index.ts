// The transaction interface on PostgreSQL 13 or later.

import type { Env } from "@sampan/env";
import { type ConnectionSettings, resolveSettings, type Target } from "./connection-settings.ts";
import { invalid } from "./connection-url.ts";
import type { PostgresOptions, PostgresStore } from "./contract.ts";
import { Database } from "./database.ts";
import { openSchema } from "./schema.ts";
import { createPostgresStore } from "./store.ts";

export type { PostgresOptions, PostgresStore, PostgresStoreStats } from "./contract.ts";

/**
 * Connects, and creates the schema if it is missing. Fails with an `IoError`: `unavailable`, which
 * is worth a retry, or `invalid`, `denied`, `disk-full` or `incompatible`.
 */
export async function openPostgresStore(
  env: Env,
  options: PostgresOptions,
): Promise<PostgresStore> {
  const { connectionsMax = 10, timeoutMs = 10_000 } = options;
  const settings = resolveSettings(options);
  const target = storeTarget(settings);
  const database = new Database(env, { ...settings, target }, { connectionsMax, timeoutMs });
  try {
    return createPostgresStore(env, database, await openSchema(database, settings.schema));
  } catch (error) {
    database.close();
    throw error;
  }
}

/** Only the primary can serve a store. With one server, `openSchema` and each request check that. */
function storeTarget({ target, servers }: ConnectionSettings): Target {
  if (target === "any") return servers.length > 1 ? "primary" : "any";
  if (target === "primary" || target === "read-write") return target;
  throw invalid(`the store needs the primary; change target_session_attrs=${target} to read-write`);
}

/**
 * Runs queries on another application's database, in one read-only transaction on one snapshot, and
 * returns all their rows. The URL and the variables mean what they do for a store.
 */
export async function readPostgres<Row>(
  env: Env,
  options: PostgresOptions & { readonly timeoutMs: number },
  queries: readonly string[],
): Promise<Row[]> {
  const settings = resolveSettings(options);
  const address = settings.address.replace(/\?.*/, "");
  const database = new Database(env, { ...settings, address }, { ...options, connectionsMax: 1 });
  try {
    const mode = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY";
    return await database.runOnce<Row>([mode, ...queries]);
  } finally {
    database.close();
  }
}
