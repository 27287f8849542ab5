// Scans all artifacts of a repository or project in batches, ordered by repository and digest. Tags and
// labels are stored in the same order, so those of a batch are one range each.

import type { Range, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { describeManifest } from "../../content/manifests/manifest-records.ts";
import type { Artifact } from "../../content/manifests/push-times.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { KeyReader, textSegment, u32Segment } from "../../meta/key-segments.ts";
import {
  keyPrefixes,
  manifestsRange,
  manifestTagsRange,
  projectManifestsRange,
  pushTimeKey,
  readKey,
  under,
} from "../../meta/keys.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import { manifestLabelsRange } from "../labels/label-keys.store.ts";

export type ArtifactScope =
  | { readonly repository: RepositoryName }
  | { readonly project: ProjectName };

export interface ManifestOf {
  readonly repository: RepositoryName;
  readonly digest: Digest;
}

const batchEntries = 1_000;

/** Yields every manifest, including accessories and the children of indexes. */
export async function* scanManifests(
  reader: Reader,
  scope: ArtifactScope,
): AsyncGenerator<readonly Artifact[]> {
  const range =
    "repository" in scope
      ? manifestsRange(scope.repository, null)
      : projectManifestsRange(scope.project, null);
  for await (const entries of scanPages(oneSnapshot(reader), range, { limit: batchEntries })) {
    yield entries.map(({ key, value }) => ({
      ...manifestIn(readKey(key)),
      ...describeManifest(value),
    }));
  }
}

export function manifestIn(segments: KeyReader): ManifestOf {
  return { repository: segments.text() as RepositoryName, digest: segments.digest() };
}

/** Returns the manifests that are listed as artifacts (content/manifests/artifact-visibility.ts). */
export async function onlyListed(
  reader: Reader,
  manifests: readonly Artifact[],
): Promise<readonly Artifact[]> {
  const rows = await reader.getMany(
    manifests.map(({ repository, pushedMs, digest }) => pushTimeKey(repository, pushedMs, digest)),
  );
  return manifests.filter((_, index) => rows[index] !== null);
}

export type Visitor<Value> = (of: ManifestOf, value: Value) => void;

/** Visits the tags of a batch in scan order, and those of the manifests between its members. */
export function visitTags(
  reader: Reader,
  batch: readonly ManifestOf[],
  visit: Visitor<Tag>,
): Promise<void> {
  const rangeOf = ({ repository, digest }: ManifestOf) => manifestTagsRange(repository, digest);
  return visitRows(reader, batch, rangeOf, (of, rest) => visit(of, rest.text() as Tag));
}

/** Returns the manifests of the repository that have the label, or null if there are more than `limit`. */
export async function findLabelled(
  reader: Reader,
  repository: RepositoryName,
  { id, limit }: { readonly id: number; readonly limit: number },
): Promise<ManifestOf[] | null> {
  const range = under(keyPrefixes.labelManifest + u32Segment(id) + textSegment(repository));
  const rows = await reader.scan(range, { limit: limit + 1, keysOnly: true });
  if (rows.length > limit) return null;
  return rows.map(({ key }) => ({
    repository,
    digest: new KeyReader(key, range.start.length).digest(),
  }));
}

/** Like `visitTags`, for the IDs of labels. */
export function visitLabels(
  reader: Reader,
  batch: readonly ManifestOf[],
  visit: Visitor<number>,
): Promise<void> {
  return visitRows(reader, batch, manifestLabelsRange, (of, rest) => visit(of, rest.u32()));
}

async function visitRows(
  reader: Reader,
  batch: readonly ManifestOf[],
  rangeOf: (of: ManifestOf) => Range,
  visit: Visitor<KeyReader>,
): Promise<void> {
  const first = batch[0];
  const last = batch.at(-1);
  if (first === undefined || last === undefined) return;
  const range = { start: rangeOf(first).start, end: rangeOf(last).end };
  const options = { limit: batchEntries, keysOnly: true };
  for await (const entries of scanPages(oneSnapshot(reader), range, options)) {
    for (const { key } of entries) {
      const segments = readKey(key);
      visit(manifestIn(segments), segments);
    }
  }
}
