// Runs the migrations of a list, and records each as done.

import { type Env, errorMessage, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  empty,
  isUnreadable,
  runTransaction,
  snapshotPerRead,
  type Table,
  table,
  text,
  withSnapshot,
} from "../../base/index.ts";

/** Backups include these records, so the start after a restore runs what the backup lacks. */
export const doneMigrations = table({
  prefix: ["migrations", 1],
  key: text,
  value: empty,
  name: "the finished migration",
  repair: "delete",
});

export type Migrated = Promise<Result<unknown, CommitFailure>>;

export interface Migration {
  /** It is stored, so it never changes. */
  readonly name: string;
  /** It must be idempotent: it starts over after an interruption, and may run in several processes. */
  run(context: MigrationContext): Migrated;
}

export interface MigrationContext {
  readonly env: Env;
  /** For reading. Write with `write` or `writeEach`. */
  readonly store: Store;
  readonly signal: AbortSignal | undefined;
  /**
   * Runs a transaction, unless another process has finished the migration: an administrator may have
   * changed the records since then.
   */
  write(body: (transaction: Transaction) => Promise<unknown> | unknown): Migrated;
  /** Like `write`, with one transaction for each page. */
  writeEach<Item>(
    pages: AsyncIterable<readonly Item[]> | Iterable<readonly Item[]>,
    body: (transaction: Transaction, item: Item) => Promise<unknown> | unknown,
  ): Migrated;
  /** Replaces each record for which `change` returns a new one. Damaged records are left to their repair. */
  rewrite<Id, Value>(
    records: Table<Id, Value>,
    change: (value: Value) => NoInfer<Value> | null,
  ): Migrated;
}

const pageRecords = 100;

export async function isMigrated(reader: Reader, { name }: Migration): Promise<boolean> {
  return (await doneMigrations.get(reader, name)) !== null;
}

export async function pendingMigrations(
  reader: Reader,
  migrations: readonly Migration[],
): Promise<Migration[]> {
  const names = migrations.map(({ name }) => name);
  const done = await doneMigrations.getMany(reader, names);
  return migrations.filter((_, at) => done[at] === null);
}

const postponedText =
  "migration postponed because of a damaged record; run `sampan store check`, repair it and restart";

/** Writes nothing if all are done. If `signal` is aborted, it throws the reason between two transactions. */
export async function runMigrations(
  env: Env,
  store: Store,
  migrations: readonly Migration[],
  signal?: AbortSignal,
): Promise<Result<null, CommitFailure>> {
  const pending = await withSnapshot(store, (reader) => pendingMigrations(reader, migrations));
  for (const migration of pending) {
    const context = createContext(env, store, migration, signal);
    const { name } = migration;
    const ran = await migration.run(context).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
      // The repair of the record needs a running server.
      env.log.warn(postponedText, { task: name, error: errorMessage(error) });
      return null;
    });
    if (ran === null) continue;
    if (!ran.ok) return ran;
    const marked = await context.write((writer) => doneMigrations.put(writer, name, true));
    if (!marked.ok) return marked;
    env.log.info("migration done", { task: name });
  }
  return ok(null);
}

function createContext(
  env: Env,
  store: Store,
  migration: Migration,
  signal: AbortSignal | undefined,
): MigrationContext {
  const write: MigrationContext["write"] = (body) => {
    signal?.throwIfAborted();
    return runTransaction<null, never>(store, async (transaction) => {
      if (await isMigrated(transaction, migration)) return ok(null);
      await transaction.lock([doneMigrations.key(migration.name)]);
      await body(transaction);
      return ok(null);
    });
  };
  const writeEach: MigrationContext["writeEach"] = async (pages, body) => {
    for await (const page of pages) {
      if (page.length === 0) continue;
      const written = await write(async (transaction) => {
        for (const item of page) await body(transaction, item);
      });
      if (!written.ok) return written;
    }
    return ok(null);
  };
  const rewrite: MigrationContext["rewrite"] = (records, change) => {
    async function* outdated() {
      const pages = records.readable.pages(snapshotPerRead(store), records.range(), {
        limit: pageRecords,
      });
      for await (const rows of pages) yield rows.filter(({ value }) => change(value) !== null);
    }
    return writeEach(outdated(), async (transaction, { id }) => {
      const stored = await records.readable.get(transaction, id);
      const changed = stored === null ? null : change(stored);
      if (changed !== null) records.put(transaction, id, changed);
    });
  };
  return { env, store, signal, write, writeEach, rewrite };
}
