// Records which repositories and projects have lists that need their rows compared, so that the next process
// compares them before the first request.

import { ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { wantedPrefix } from "../../../content/manifests/list-rows.ts";
import type { ProjectName } from "../../../core/project-name.ts";
import { textSegment } from "../../../meta/key-segments.ts";
import { bytes, readFeatureKey, under } from "../../../meta/keys.ts";
import { runTransaction } from "../../../meta/outcome.ts";
import { decodeNumber, putNumber } from "../../pulls/pull-records.store.ts";

export type ListName = RepositoryName | ProjectName;

/** Returns the names with the time of their last use. */
export async function listWanted(reader: Reader, limit: number): Promise<[ListName, number][]> {
  const entries = await reader.scan(under(wantedPrefix), { limit });
  return entries.map(({ key, value }) => [
    readFeatureKey(key).text() as ListName,
    decodeNumber(value),
  ]);
}

/** A null time deletes the record. A write that is lost costs one scan at most. */
export async function setWanted(
  store: Store,
  name: ListName,
  usedMs: number | null,
): Promise<void> {
  const key = bytes(wantedPrefix + textSegment(name));
  await runTransaction(store, async (each) =>
    ok(usedMs === null ? each.delete(key) : putNumber(each, key, usedMs)),
  );
}
