// Runs migrations on a new installation, as if an earlier release had written its records.

import assert from "node:assert/strict";
import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { doneMigrations, type Migration, runMigrations } from "../migration.store.ts";

export async function migrateAgain(env: Env, store: Store, ...list: Migration[]): Promise<void> {
  await store.transact(async (transaction) => {
    for (const { name } of list) doneMigrations.delete(transaction, name);
  });
  assert.ok((await runMigrations(env, store, list)).ok);
}
