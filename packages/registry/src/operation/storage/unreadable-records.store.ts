// Finds the records of the metadata store that cannot be decoded, and gives each a name and a remedy.

import { errorMessage } from "@sampan/env";
import type { Entry, Key, Reader } from "@sampan/kv/txn";
import { type Digest, parseDigest } from "@sampan/oci/model";
import { type AnyTable, empty, keyAfter, under } from "../../base/index.ts";
import { findLostRows, pushTimeRows } from "../../content/index.ts";
import { nameOf, whyUnreadable } from "../damaged-records/records.store.ts";
import { tableOf, tables } from "../tables.ts";

export interface UnreadableRecord {
  /** Absent for a missing row of an index. */
  readonly key?: Key;
  /** Null if the record does not belong to a blob or manifest. */
  readonly digest: Digest | null;
  /** A sentence for the operator. */
  readonly detail: string;
}

/** A value can be a manifest of 256 KiB. */
const recordsPage = 128;

/** Checks one page of all records, from the key `from`. `next` is null after the last page. */
export async function findUnreadable(
  reader: Reader,
  from: Key | null,
  limit = recordsPage,
): Promise<{ readonly found: UnreadableRecord[]; readonly next: Key | null }> {
  const all = under("S");
  const start = from !== null && Buffer.compare(from, all.start) > 0 ? from : all.start;
  if (all.end !== null && Buffer.compare(start, all.end) >= 0) return { found: [], next: null };
  const entries = await reader.scan({ ...all, start }, { limit });
  const found: UnreadableRecord[] = [];
  const artifacts: Key[] = [];
  for (const entry of entries) {
    const table = tableOf(entry.key);
    if (table === pushTimeRows) artifacts.push(entry.key);
    const record = table && (await examine(reader, table, entry));
    if (record) found.push(record);
  }
  for (const { repository, digest } of await findLostRows(reader, artifacts)) {
    const remedy = "list its repository by pull time, which rebuilds the index";
    found.push({ digest, detail: `the list index lacks ${repository}@${digest}; ${remedy}` });
  }
  const last = entries[limit - 1];
  return { found, next: last === undefined ? null : nextAfter(last.key) };
}

/** Skips the rest of an index, whose many rows have no values to check. */
function nextAfter(key: Key): Key | null {
  const table = tableOf(key);
  if (table?.spec.value !== empty || table === pushTimeRows) return keyAfter(key);
  const isDivided = tables.some(
    (other) => other !== table && other.prefix.startsWith(table.prefix),
  );
  return isDivided ? keyAfter(key) : table.range().end;
}

async function examine(
  reader: Reader,
  table: AnyTable,
  { key, value }: Entry,
): Promise<UnreadableRecord | null> {
  const why = whyUnreadable(table, value);
  if (why === null) return null;
  const id = table.idOf(key);
  const name = await nameOf(table, id, reader);
  if (name === null) return null;
  const { repair } = table.spec;
  const command = `run sampan store repair-record ${Buffer.from(key).toString("base64url")}`;
  const remedy =
    typeof repair === "object" ? `; ${repair.advice}` : why.isNewer ? "" : `; ${command}`;
  const digest = parseDigest(String(id instanceof Object && "digest" in id ? id.digest : id));
  return {
    key,
    digest: digest.ok ? digest.value : null,
    detail: `cannot read the record of ${name} (${errorMessage(why.error)})${remedy}`,
  };
}
