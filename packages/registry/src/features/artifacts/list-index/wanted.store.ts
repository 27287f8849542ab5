// Records which repositories and projects have lists that need their rows compared, so that the next process
// compares them before the first request.

import { ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../../core/project-name.ts";
import { type KeyFormat, text } from "../../../meta/key-formats.ts";
import { runTransaction } from "../../../meta/outcome.ts";
import { readable } from "../../../meta/record-bytes.ts";
import { table } from "../../../meta/table.ts";
import { varint } from "../../../meta/value-formats.ts";

export type ListName = RepositoryName | ProjectName;

export const wantedLists = table({
  prefix: ["lists", 7],
  key: text as KeyFormat<ListName>,
  value: varint,
  name: "the last use of the lists of",
  repair: "delete",
});

/** Returns the names with the time of their last use. */
export async function listWanted(reader: Reader, limit: number): Promise<[ListName, number][]> {
  const entries = await reader.scan(wantedLists.range(), { limit });
  return entries.map(({ key, value }) => [
    wantedLists.idOf(key),
    readable(value, wantedLists.decode) ?? 0,
  ]);
}

/** A null time deletes the record. A write that is lost costs one scan at most. */
export async function setWanted(
  store: Store,
  name: ListName,
  usedMs: number | null,
): Promise<void> {
  await runTransaction(store, async (each) =>
    ok(usedMs === null ? wantedLists.delete(each, name) : wantedLists.put(each, name, usedMs)),
  );
}
