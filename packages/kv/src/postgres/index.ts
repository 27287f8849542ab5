// The transaction interface on PostgreSQL 13 or later.

import { type Env, IoError } from "@sampan/env";
import type { PostgresOptions, PostgresStore } from "./types.ts";

export type { PostgresOptions, PostgresStore, PostgresStoreStats } from "./types.ts";

/** Connects, and creates the schema if it is missing. Fails with an `IoError`. */
export async function openPostgresStore(
  _env: Env,
  _options: PostgresOptions,
): Promise<PostgresStore> {
  throw new IoError("unsupported", "the PostgreSQL store is not implemented yet");
}
