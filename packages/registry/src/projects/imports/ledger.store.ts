// The entries of the import ledger.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Timestamp } from "@sampan/kv/txn";
import {
  type ApiImportLedger,
  type CommitFailure,
  json,
  ledgerEntriesMax,
  outboxFrom,
  runTransaction,
  table,
  text,
  underAfter,
} from "../../base/index.ts";

type Entry = ApiImportLedger["entries"][number];

/** An object without an entry counts as one that no import has made. */
export const ledgerEntries = table({
  prefix: ["importLedger", 1],
  key: text,
  value: json<Entry>(),
  name: "the import ledger's entry",
  repair: "delete",
});

export async function listEntries(reader: Reader, after: string | null): Promise<Entry[]> {
  const range = underAfter(ledgerEntries.prefix, after);
  const rows = await ledgerEntries.scan(reader, range, { limit: ledgerEntriesMax });
  return rows.map(({ value }) => value);
}

export function writeEntries(
  store: Store,
  entries: readonly Entry[],
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    for (const { key, value } of entries) {
      if (value === null) ledgerEntries.delete(transaction, key);
      else ledgerEntries.put(transaction, key, { key, value });
    }
    return ok(null);
  });
}

export async function hasUnloggedEvents(reader: Reader, before: Timestamp): Promise<boolean> {
  const range = { start: outboxFrom(0n).start, end: outboxFrom(before).start };
  return (await reader.scan(range, { limit: 1, keysOnly: true })).length > 0;
}
