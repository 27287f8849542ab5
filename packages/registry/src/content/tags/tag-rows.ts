// The rows that order a repository's tags by push time, newest first (manifests/list-rows.ts). Every tag has
// one. Its value says whether the tag list shows the tag.

import type { Key, Range, Transaction } from "@sampan/kv/txn";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { fallingSegment, textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, readFeatureKey, under } from "../../meta/keys.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";

export interface TagRow {
  readonly repository: RepositoryName;
  readonly tag: Tag;
  readonly pushedMs: number;
}

export const tagRowsPrefix = featurePrefix("lists", 6);
export const shownMark = Uint8Array.of(1);
const hiddenMark = Uint8Array.of(0);
const rowsPage = 1_000;

/** True for tags such as cosign's `sha256-….sig`, which the tag list leaves out if they name an accessory. */
export function hasDigestName(tag: Tag): boolean {
  return /^sha(?:256|512)-[0-9a-f]{64}/.test(tag);
}

export function tagRowValue(tag: Tag, isAccessory: boolean): Uint8Array {
  return isAccessory && hasDigestName(tag) ? hiddenMark : shownMark;
}

export function tagRowKey({ repository, tag, pushedMs }: TagRow): Key {
  return bytes(
    tagRowsPrefix + textSegment(repository) + fallingSegment(pushedMs) + textSegment(tag),
  );
}

/** The rows of a repository, or only those with one push time. */
export function tagRowsRange(repository: RepositoryName, pushedMs?: number): Range {
  const time = pushedMs === undefined ? "" : fallingSegment(pushedMs);
  return under(tagRowsPrefix + textSegment(repository) + time);
}

export function decodeTagRow(key: Key): TagRow {
  const segments = readFeatureKey(key);
  const repository = segments.text() as RepositoryName;
  return { repository, pushedMs: segments.falling(), tag: segments.text() as Tag };
}

/** `record` is null if the tag's record is unreadable. The repository's rows are then scanned. */
export async function deleteTagRow(
  transaction: Transaction,
  { repository, tag }: Omit<TagRow, "pushedMs">,
  record: { readonly pushedMs: number } | null,
): Promise<void> {
  if (record !== null)
    return transaction.delete(tagRowKey({ repository, tag, pushedMs: record.pushedMs }));
  const options = { limit: rowsPage, keysOnly: true };
  for await (const rows of scanPages(oneSnapshot(transaction), tagRowsRange(repository), options)) {
    for (const { key } of rows) if (decodeTagRow(key).tag === tag) transaction.delete(key);
  }
}
