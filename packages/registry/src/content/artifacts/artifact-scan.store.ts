// Scans all artifacts of a repository or project in batches, ordered by repository and digest. Tags and
// labels are stored in the same order, so those of a batch are one range each.

import type { Range, Reader } from "@sampan/kv/txn";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { inProject, oneSnapshot, type ProjectName, type Table } from "../../base/index.ts";
import { labelManifests, manifestLabels } from "../labels/tables.store.ts";
import { pushTimeRows } from "../manifests/list-rows.ts";
import {
  describedManifests,
  type ManifestOf,
  manifestLinks,
} from "../manifests/manifest-records.ts";
import type { Artifact } from "../manifests/push-times.ts";
import { manifestTags } from "../tags/tag-times.ts";

export type ArtifactScope =
  { readonly repository: RepositoryName } | { readonly project: ProjectName };

const batchEntries = 1_000;

/** Yields every manifest, including accessories and the children of indexes. */
export async function* scanManifests(
  reader: Reader,
  scope: ArtifactScope,
): AsyncGenerator<readonly Artifact[]> {
  const range =
    "repository" in scope
      ? manifestLinks.range({ repository: scope.repository })
      : inProject(manifestLinks, scope.project);
  const pages = describedManifests.pages(oneSnapshot(reader), range, { limit: batchEntries });
  for await (const rows of pages) {
    yield rows.map(({ id, value }) => ({ ...id, ...value }));
  }
}

/** Returns the manifests that are listed as artifacts (content/manifests/artifact-visibility.ts). */
export async function onlyListed(
  reader: Reader,
  manifests: readonly Artifact[],
): Promise<readonly Artifact[]> {
  return pushTimeRows.existing(reader, manifests, (manifest) => manifest);
}

export type Visitor<Value> = (of: ManifestOf, value: Value) => void;

/** Visits the tags of a batch in scan order, and those of the manifests between its members. */
export function visitTags(
  reader: Reader,
  batch: readonly ManifestOf[],
  visit: Visitor<Tag>,
): Promise<void> {
  return visitRows(reader, batch, manifestTags, (id) => visit(id, id.tag));
}

/** Returns the manifests of the repository that have the label, or null if there are more than `limit`. */
export async function findLabelled(
  reader: Reader,
  repository: RepositoryName,
  { id, limit }: { readonly id: number; readonly limit: number },
): Promise<ManifestOf[] | null> {
  const range = labelManifests.range({ labelId: id, repository });
  const rows = await labelManifests.scanIds(reader, range, { limit: limit + 1 });
  return rows.length > limit ? null : rows.map(({ digest }) => ({ repository, digest }));
}

/** Like `visitTags`, for the IDs of labels. */
export function visitLabels(
  reader: Reader,
  batch: readonly ManifestOf[],
  visit: Visitor<number>,
): Promise<void> {
  return visitRows(reader, batch, manifestLabels, (id) => visit(id, id.labelId));
}

async function visitRows<Id>(
  reader: Reader,
  batch: readonly ManifestOf[],
  table: { range(of: ManifestOf): Range } & Pick<Table<Id, unknown>, "idPages">,
  visit: (id: Id) => void,
): Promise<void> {
  const first = batch[0];
  const last = batch.at(-1);
  if (first === undefined || last === undefined) return;
  const rangeOf = ({ repository, digest }: ManifestOf) => table.range({ repository, digest });
  const range = { start: rangeOf(first).start, end: rangeOf(last).end };
  for await (const ids of table.idPages(oneSnapshot(reader), range, { limit: batchEntries })) {
    for (const id of ids) visit(id);
  }
}
