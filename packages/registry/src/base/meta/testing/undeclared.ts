// Compares stored records with the tables that declare them.

import type { Entry } from "@sampan/kv/txn";
import { unusedPrefixes } from "../../../operation/migrations/releases.store.ts";
import { tableOf } from "../../../operation/tables.ts";

/**
 * Returns the keys that no table has, or that their table would not write in the same way. With `decodes`,
 * it throws if a table cannot read its value. Keys that a migration deletes need no table.
 */
export function findUndeclared(entries: readonly Entry[], { decodes = false } = {}): string[] {
  return entries
    .filter(({ key, value }) => {
      const text = Buffer.from(key).toString("latin1");
      if (unusedPrefixes.some((prefix) => text.startsWith(prefix))) return false;
      const table = tableOf(key);
      if (decodes) table?.decode(value);
      return table === undefined || Buffer.compare(key, table.key(table.idOf(key))) !== 0;
    })
    .map(({ key }) => JSON.stringify(Buffer.from(key).toString("latin1")));
}
