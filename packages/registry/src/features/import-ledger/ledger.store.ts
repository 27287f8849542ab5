// The entries of the import ledger. Key: `1 key:text`.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Timestamp } from "@sampan/kv/txn";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, outboxRange, underAfter } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { type ApiImportLedger, ledgerEntriesMax } from "../../schema/index.ts";

type Entry = ApiImportLedger["entries"][number];

const prefix = featurePrefix("importLedger", 1);
const entryVersion = 1;

export async function listEntries(reader: Reader, after: string | null): Promise<Entry[]> {
  const rows = await reader.scan(underAfter(prefix, after), { limit: ledgerEntriesMax });
  return rows.map(({ value }) => decodeJson<Entry>(value, entryVersion));
}

export function writeEntries(
  store: Store,
  entries: readonly Entry[],
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    for (const { key, value } of entries) {
      const stored = bytes(prefix + textSegment(key));
      if (value === null) transaction.delete(stored);
      else transaction.put(stored, encodeJson(entryVersion, { key, value }));
    }
    return ok(null);
  });
}

export async function hasUnloggedEvents(reader: Reader, before: Timestamp): Promise<boolean> {
  const range = { start: outboxRange(0n as Timestamp).start, end: outboxRange(before).start };
  return (await reader.scan(range, { limit: 1, keysOnly: true })).length > 0;
}
