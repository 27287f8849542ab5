// Reads pages of a repository's tags from the rows that order them by push time.

import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import type { Page } from "../../../access/index.ts";
import { findAnyTags } from "../../manifests/salvage.ts";
import { type TagRow, tagRows } from "../../tags/tag-rows.ts";
import { manifestTags } from "../../tags/tag-times.ts";
import { type TimedTag, timedTags } from "../../tags/tags.ts";
import type { ListIndex } from "./list-index.job.ts";

/** The most tags with one push time that are sorted for a page. */
const tiesMax = 10_000;

export interface TagPageRequest {
  readonly repository: RepositoryName;
  readonly descending: boolean;
  /** Orders the tags that have the same push time, in both directions. */
  readonly compareNames: (a: Tag, b: Tag) => number;
  readonly skip: number;
  readonly limit: number;
}

/** Returns null if the list must be scanned. */
export async function pageTagsByIndex(
  { reader, index }: { readonly reader: Snapshot; readonly index: ListIndex },
  request: TagPageRequest,
): Promise<Page<TimedTag> | null> {
  const { repository, descending, compareNames, skip, limit } = request;
  if (!(await index.hasTags(reader, repository))) return null;
  const count = async (page: { skip: number; limit: number }, pushedMs?: number) => {
    const range = tagRows.range(pushedMs === undefined ? { repository } : { repository, pushedMs });
    const { total, keys } = await reader.count(range, {
      ...page,
      valueStart: tagRows.encode(true),
    });
    return { total, rows: keys.map(tagRows.idOf) };
  };
  const { total } = await count({ skip: 0, limit: 0 });
  const length = Math.min(limit, total - skip);
  if (length <= 0) return { items: [], total };
  const { rows } = await count({ skip: descending ? skip : total - skip - length, limit: length });
  if (!descending) rows.reverse();

  // The rows have the page's times, but ties are stored in another order. Those at its edges are all read.
  const [first, last] = [rows[0], rows.at(-1)];
  if (first === undefined || last === undefined) return null;
  const edges = [...new Set([first.pushedMs, last.pushedMs])];
  const ties = await Promise.all(edges.map((ms) => count({ skip: 0, limit: tiesMax }, ms)));
  if (ties.some((each) => each.total > tiesMax)) return null;
  const firstTies = ties[0]?.rows ?? [];
  const place = firstTies.findIndex(({ tag }) => tag === first.tag);
  const before = descending ? place : firstTies.length - 1 - place;
  const page = [
    ...rows.filter(({ pushedMs }) => !edges.includes(pushedMs)),
    ...ties.flatMap((each) => each.rows),
  ]
    .sort((a, b) => (descending ? -1 : 1) * (a.pushedMs - b.pushedMs) || compareNames(a.tag, b.tag))
    .slice(before, before + length);
  const items = await readTags(reader, repository, page);
  if (items.length === page.length) return { items, total };
  index.distrust(repository);
  return null;
}

/** Leaves out the rows that differ from their tag's record. */
async function readTags(
  reader: Snapshot,
  repository: RepositoryName,
  rows: readonly TagRow[],
): Promise<TimedTag[]> {
  const records = await findAnyTags(reader, rows);
  const keys = rows.flatMap(({ tag, pushedMs }, place) => {
    const record = records[place];
    return record?.pushedMs === pushedMs
      ? [manifestTags.key({ repository, digest: record.digest, tag })]
      : [];
  });
  const values = await reader.getMany(keys);
  const entries = keys.flatMap((key, place) =>
    values[place] ? { key, value: values[place] } : [],
  );
  return timedTags(reader, repository, entries);
}
