// The rows that order a repository's tags by push time, newest first (manifests/list-rows.ts). Every tag has
// one.

import type { Transaction } from "@sampan/kv/txn";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { falling, fields, flag, oneSnapshot, repository, table, tag } from "../../base/index.ts";

export interface TagRow {
  readonly repository: RepositoryName;
  readonly tag: Tag;
  readonly pushedMs: number;
}

/** The value is true if the tag list shows the tag. */
export const tagRows = table({
  prefix: ["lists", 6],
  key: fields({ repository, pushedMs: falling, tag }),
  value: flag,
  name: "a row of the list index for",
  repair: "delete",
});

const rowsPage = 1_000;

/** True for tags such as cosign's `sha256-….sig`, which the tag list leaves out if they name an accessory. */
export function hasDigestName(tag: Tag): boolean {
  return /^sha(?:256|512)-[0-9a-f]{64}/.test(tag);
}

export function isTagShown(tag: Tag, isAccessory: boolean): boolean {
  return !(isAccessory && hasDigestName(tag));
}

/** `record` is null if the tag's record is unreadable. The repository's rows are then scanned. */
export async function deleteTagRow(
  transaction: Transaction,
  { repository, tag }: Omit<TagRow, "pushedMs">,
  record: { readonly pushedMs: number } | null,
): Promise<void> {
  if (record !== null)
    return tagRows.delete(transaction, { repository, tag, pushedMs: record.pushedMs });
  const options = { limit: rowsPage };
  const range = tagRows.range({ repository });
  for await (const ids of tagRows.idPages(oneSnapshot(transaction), range, options)) {
    for (const id of ids) if (id.tag === tag) tagRows.delete(transaction, id);
  }
}
