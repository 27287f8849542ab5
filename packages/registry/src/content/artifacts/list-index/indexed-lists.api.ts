// Answers the sorts and filters of artifacts from ordered rows, where those are exact.

import type { Snapshot } from "@sampan/kv/txn";
import { boundsOf, type Condition, type IndexRequest, type Page } from "../../../access/index.ts";
import { hasTag } from "../../manifests/artifact-visibility.ts";
import type { ManifestOf } from "../../manifests/manifest-records.ts";
import type { FormatCache } from "../../manifests/model-formats.ts";
import { type Artifact, readArtifacts } from "../../manifests/push-times.ts";
import { pullTimes } from "../../pulls/tables.store.ts";
import type { ArtifactScope } from "../artifact-scan.store.ts";
import type { ListIndex } from "./list-index.job.ts";
import { type OrderedField, pageRows, pageTaggedRows, type Selection } from "./pages.store.ts";

export interface ArtifactSource {
  readonly reader: Snapshot;
  readonly scope: ArtifactScope;
  readonly index: ListIndex;
  readonly formats?: FormatCache;
}

const orderedFields: readonly OrderedField[] = ["push_time", "size", "pull_time"];

/** Returns null if no rows select what the conditions on the field do. */
async function selectionOf(
  { reader, scope, index }: ArtifactSource,
  field: OrderedField,
  conditions: readonly Condition[],
): Promise<Selection | null> {
  const bounds = boundsOf(conditions);
  if (bounds === null) return null;
  const hasRows =
    field === "push_time" ||
    ("repository" in scope && (await index.hasOrder(reader, scope.repository, field)));
  // An artifact that was never pulled matches no condition on its pull time.
  const lowest = field === "pull_time" && conditions.length > 0 ? 1 : 0;
  return hasRows ? { scope, field, min: Math.max(bounds.min, lowest), max: bounds.max } : null;
}

const isTags = (value: "*" | "nil") => (each: Condition) =>
  each.field === "tags" && each.type === "is" && each.value === value;

async function hasTagRows({ reader, scope, index }: ArtifactSource): Promise<boolean> {
  return "repository" in scope && index.hasTags(reader, scope.repository);
}

/**
 * Serves a request that sorts and filters by one ordered field. With the push time, it may also ask for the
 * tagged or the untagged artifacts. Returns null for any other request.
 */
export async function pageByIndex(
  source: ArtifactSource,
  { conditions: all, keys, ...page }: IndexRequest,
): Promise<Page<Artifact> | null> {
  const { reader, scope, index } = source;
  const [first = { field: "push_time", descending: true }, ...ties] = keys;
  const untagged = all.find(isTags("nil"));
  const byTags = untagged ?? all.find(isTags("*"));
  const isUntagged = untagged !== undefined;
  const conditions = all.filter((each) => each !== byTags);
  const field = orderedFields.find((each) => each === first.field);
  if (field === undefined || conditions.some((each) => each.field !== field)) return null;
  if (!ties.every((each) => each.field === "push_time" && each.descending)) return null;
  if (byTags && (field !== "push_time" || !(isUntagged || first.descending))) return null;
  const selection = await selectionOf(source, field, conditions);
  if (selection === null || (byTags && !(await hasTagRows(source)))) return null;
  const { rows, total } =
    byTags && !isUntagged
      ? await pageTaggedRows(reader, selection, page)
      : await pageRows(reader, { ...selection, isUntagged }, { ...page, ...first });
  const items = await readArtifacts(reader, rows.map(manifestOf));
  const pulls = field === "pull_time" ? await pullTimes.readable.getMany(reader, rows) : [];
  // Scripts delete what a page shows, so each row is compared with the records that it follows from.
  const isExact = rows.every(({ digest, pushedMs, value }, place) => {
    const item = items[place];
    const own = { push_time: pushedMs, size: item?.totalBytes, pull_time: pulls[place] ?? 0 };
    return item?.digest === digest && item.pushedMs === pushedMs && own[field] === value;
  });
  const tagged = byTags ? await Promise.all(rows.map((row) => hasTag(reader, row))) : [];
  if (isExact && !tagged.includes(isUntagged)) return { items, total };
  if ("repository" in scope) index.distrust(scope.repository);
  return null;
}

const manifestOf = ({ repository, digest }: ManifestOf): ManifestOf => ({ repository, digest });

/** Returns the untagged artifacts or those in a range of an ordered field, or null if all exceed `limit`. */
export async function findInRange(
  source: ArtifactSource,
  conditions: readonly Condition[],
  limit: number,
): Promise<ManifestOf[] | null> {
  for (const field of orderedFields) {
    const own = conditions.filter((each) => each.field === field);
    const isUntagged =
      field === "push_time" && conditions.some(isTags("nil")) && (await hasTagRows(source));
    const range = own.length > 0 || isUntagged ? await selectionOf(source, field, own) : null;
    if (range === null) continue;
    const selection = { ...range, isUntagged };
    const page = { descending: true, skip: 0, limit: 0 };
    if ((await pageRows(source.reader, selection, page)).total > limit) continue;
    return (await pageRows(source.reader, selection, { ...page, limit })).rows.map(manifestOf);
  }
  return null;
}
