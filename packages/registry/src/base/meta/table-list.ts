// Collects the tables that files export, and derives the cleanup after a deletion from them.

import type { Transaction } from "@sampan/kv/txn";
import { ignoreUnreadable } from "./record-bytes.ts";
import type { Cleanup, Owners, Table } from "./table.ts";

export type AnyTable = Table<unknown, unknown>;

// A table's functions take its own IDs and values, which `idOf` and `decode` supply.
const isTable = (value: unknown): value is AnyTable =>
  typeof value === "object" && value !== null && "spec" in value && "idOf" in value;

/**
 * Takes the table-files.ts of some areas. The tables are in descending order of prefix, so that a prefix
 * comes before the shorter ones that it begins with.
 */
export function tablesIn(...areas: readonly Readonly<Record<string, object>>[]): AnyTable[] {
  return areas
    .flatMap((files) => Object.values(files))
    .flatMap((file) => Object.values(file).filter(isTable))
    .sort((a, b) => (a.prefix < b.prefix ? 1 : -1));
}

/**
 * Returns a function that deletes the records of a manifest or a project, in the transaction that
 * deletes it. An unreadable record does not prevent a deletion.
 */
export function cleanupOf<Name extends keyof Owners>(
  tables: readonly AnyTable[],
  name: Name,
): (transaction: Transaction, owner: Owners[Name]) => Promise<void> {
  const cleanups = tables.flatMap((table): Cleanup<Owners[Name]> | [] => {
    const { deletedWith } = table.spec;
    if (deletedWith !== "manifest") return deletedWith?.[name] ?? [];
    // The read costs less than a needless write.
    const cleanup: Cleanup<unknown> = async (transaction, manifest) => {
      if (await table.has(transaction, manifest)) table.delete(transaction, manifest);
    };
    return name === "manifest" ? cleanup : [];
  });
  return async (transaction, owner) => {
    for (const cleanup of cleanups) {
      try {
        await cleanup(transaction, owner);
      } catch (error) {
        ignoreUnreadable(error);
      }
    }
  };
}
