// Applies a push policy's filters to the content of this registry.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { readable, readBatch } from "../../../base/index.ts";
import {
  copyOrigins,
  describedManifests,
  isChild,
  labelsOfArtifacts,
  listManifests,
  listParents,
  listRepositoryNames,
  listTagsOf,
  type ManifestOf,
  manifestLinks,
  manifestOutlines,
  readModelFormats,
  readSeenPushes,
  readTagState,
  tagRecords,
  tagsRange,
} from "../../../content/index.ts";
import {
  destinationOf,
  type Filters,
  flattens,
  isImageType,
  subjectOfTag,
} from "../policies/filters.core.ts";
import { type Policy, replicatesDeletions } from "../policies/policy.core.ts";
import type { NewChange } from "../workers/changes.store.ts";
import { type CopyItem, type DeletionItem, type Item, isDigest } from "./item.core.ts";

const pageSize = 1_000;
/** Further tags of one artifact are replicated by their events only. */
const tagsMax = 10_000;
/** Limits on the search from an accessory or child manifest to the artifact that it belongs to. */
const depthMax = 4;
const parentsMax = 8;

export async function listLocalRepositories(
  reader: Snapshot,
  filters: Filters,
): Promise<RepositoryName[]> {
  const selected: RepositoryName[] = [];
  for (let after: string | null = null; ;) {
    const page = await listRepositoryNames(reader, { project: null, after, limit: pageSize });
    selected.push(...page.names.filter((name) => filters.repository(name)));
    after = page.names.at(-1) ?? null;
    if (!page.more || after === null) return selected;
  }
}

/**
 * Lists the selected references among one page of the repository's manifests. Accessories and child
 * manifests are left out, as they are copied with their image.
 */
export async function listLocalItems(
  reader: Reader,
  filters: Filters,
  { repository, after }: { readonly repository: RepositoryName; readonly after: Digest | null },
): Promise<{ readonly items: CopyItem[]; readonly next: Digest | null }> {
  const { manifests, more } = await listManifests(reader, repository, { after, limit: 200 });
  const accessoryTags = await knownAccessoryTags(reader, repository);
  const found = manifests.map(async ({ digest }): Promise<CopyItem[]> => {
    const artifact = await readArtifact(reader, filters, { repository, digest });
    if (artifact === null) return [];
    const { references, isImage } = artifact;
    const item = { operation: "copy", repository, digest, root: digest, isImage } as const;
    const times = await readPushTimes(reader, repository, references);
    return references.map((reference, index) => {
      return { ...item, reference, pushedMs: times[index] ?? null, accessoryTags };
    });
  });
  const next = more ? (manifests.at(-1)?.digest ?? null) : null;
  return { items: (await Promise.all(found)).flat(), next };
}

/** Decides what a queued change requires now. Returns null if it requires nothing. */
export async function selectChange(
  reader: Reader,
  { policy, filters }: { readonly policy: Policy; readonly filters: Filters },
  change: NewChange,
): Promise<Item | null> {
  const { repository, reference } = change;
  if (!filters.repository(repository)) return null;
  const state = isDigest(reference)
    ? { digest: reference, version: change.changedMs }
    : await readTagState(reader, { repository, tag: reference as Tag });
  const digest = state?.digest ?? null;
  const artifact = digest && (await readArtifact(reader, filters, { repository, digest }));
  if (digest === null || artifact === null) {
    const isDeleted = change.deleted !== undefined || state?.digest === null;
    if (!replicatesDeletions(policy) || !isDeleted) return null;
    const version = state?.version ?? change.changedMs;
    const deletion = deletionOf(change, { policy, filters, version });
    if (deletion === null || state?.digest !== null) return deletion;
    const seen = await readSeenPushes(reader, { repository, tag: reference as Tag });
    return { ...deletion, seen };
  }
  let root: Digest | null = digest;
  if (!artifact.references.includes(reference)) {
    const subject = isDigest(reference) ? artifact.subject : subjectOfTag(reference);
    root = subject && (await findRoot(reader, filters, { repository, digest: subject, depth: 1 }));
    const isUnlisted = artifact.hasMoreTags && !isDigest(reference) && filters.tag(reference);
    if (root === null && isUnlisted && artifact.references.length > 0) root = digest;
  }
  if (root === null) return null;
  const accessoryTags = await knownAccessoryTags(reader, repository);
  const { isImage } = artifact;
  const [pushedMs = null] = await readPushTimes(reader, repository, [reference]);
  const item = { operation: "copy", repository, reference, digest, root } as const;
  const isForEvent = change.pushedMs === undefined;
  return { ...item, pushedMs, isImage, isForEvent, accessoryTags, onlyAdds: change.onlyAdds };
}

export async function readPushTimes(
  reader: Reader,
  repository: RepositoryName,
  references: readonly string[],
): Promise<(number | null)[]> {
  if (references.length === 0) return [];
  const keys = references.map((reference) =>
    isDigest(reference)
      ? manifestLinks.key({ repository, digest: reference })
      : tagRecords.key({ repository, tag: reference as Tag }),
  );
  return (await reader.getMany(keys)).map((value, index) => {
    const decode = isDigest(references[index] ?? "") ? manifestLinks.decode : tagRecords.decode;
    return readable<{ readonly pushedMs: number }>(value, decode)?.pushedMs ?? null;
  });
}

function deletionOf(
  { repository, reference, deleted, changedMs }: NewChange,
  of: { readonly policy: Policy; readonly filters: Filters; readonly version: number },
): DeletionItem | null {
  const { policy, filters, version } = of;
  const digest = deleted?.digest ?? null;
  const item = {
    operation: "deletion",
    repository,
    reference,
    version,
    deletedMs: changedMs,
    digest,
    sharedDigests: [],
  } as const;
  if (isDigest(reference)) {
    const tags = deleted?.tags.length ? deleted.tags : [""];
    if (deleted?.isCopy || tags.some((tag) => filters.tag(tag))) return { ...item, when: "always" };
    return tags[0] === "" ? { ...item, when: "accessory" } : null;
  }
  if (!filters.tag(reference)) return subjectOfTag(reference) && { ...item, when: "same" };
  // The labels and the type of the deleted artifact are no longer known.
  const isCertain = policy.override && !filters.hasLabels && !filters.hasKind;
  return { ...item, when: isCertain ? "always" : "same" };
}

/**
 * Returns a function that fills in a deletion's `sharedDigests`. Releases up to 0.6.0 copied several
 * repositories to one name, and a deletion in its owner must not remove the others' content.
 */
export function createSharingCheck(
  reader: Snapshot,
  { policy, filters }: { readonly policy: Policy; readonly filters: Filters },
): (item: DeletionItem) => Promise<DeletionItem> {
  let selected: RepositoryName[] | null = null;
  const lastComponent = (name: string) => name.slice(name.lastIndexOf("/"));
  return async (item) => {
    if (!flattens(policy)) return item;
    const destination = destinationOf(policy, item.repository);
    if (!destination.ok) return item;
    selected ??= await listLocalRepositories(reader, filters);
    const suffix = lastComponent(item.repository);
    const sharedDigests: Digest[] = [];
    for (const repository of selected.filter((name) => name.endsWith(suffix))) {
      const other = destinationOf(policy, repository);
      if (repository === item.repository || !other.ok || other.value !== destination.value)
        continue;
      const digest = await resolve(reader, repository, item.reference);
      if (digest !== null) sharedDigests.push(digest);
    }
    return { ...item, sharedDigests };
  };
}

async function resolve(
  reader: Reader,
  repository: RepositoryName,
  reference: string,
): Promise<Digest | null> {
  if (isDigest(reference)) {
    return !(await manifestLinks.has(reader, { repository, digest: reference })) ? null : reference;
  }
  return (await readTagState(reader, { repository, tag: reference as Tag }))?.digest ?? null;
}

interface Artifact {
  /** The tags, or the digest, under which the filters select it in its own right. */
  readonly references: readonly string[];
  readonly hasMoreTags: boolean;
  readonly subject: Digest | null;
  /** Set for an eStargz copy. */
  readonly original: Digest | null;
  readonly isImage: boolean;
}

export async function readArtifact(
  reader: Reader,
  filters: Filters,
  of: ManifestOf,
): Promise<Artifact | null> {
  const { repository, digest } = of;
  // A damaged manifest still exists, so its replica is not deleted.
  const [link, outline, origin] = await readBatch(reader, [
    describedManifests.at(of),
    manifestOutlines.withFallback({ subject: null }).at(digest),
    copyOrigins.at(of),
  ]);
  if (link === null || outline === null) return null;
  const { subject } = outline;
  const manifest = { digest, ...link };
  const isImage = isImageType(manifest.artifactType);
  const tags = await listTagsOf(reader, repository, { digest, limit: tagsMax });
  const artifact = {
    subject,
    isImage,
    original: origin?.original ?? null,
    hasMoreTags: tags.length === tagsMax,
  };
  // An eStargz copy follows the tags of its original (lazy-tags.ts).
  if (origin?.isPushed === false && tags.length === 0) return { ...artifact, references: [] };
  if (!filters.kind({ image: isImage, model: false })) {
    const isSelected =
      filters.kind({ image: isImage, model: true }) &&
      (await readModelFormats(reader, [manifest]))[0] !== null;
    if (!isSelected) return { ...artifact, references: [] };
  }
  if (filters.hasLabels) {
    const [labels = []] = await labelsOfArtifacts(reader, repository, [digest]);
    if (!filters.labels(labels.map(({ name }) => name))) return { ...artifact, references: [] };
  }
  const isAttachedTo = async (other: Digest | null): Promise<boolean> =>
    other !== null &&
    other !== digest &&
    (await manifestLinks.has(reader, { repository, digest: other }));
  const references: string[] = [];
  for (const tag of tags) {
    if (filters.tag(tag) && !(await isAttachedTo(subjectOfTag(tag)))) references.push(tag);
  }
  if (tags.length === 0 && filters.tag("")) {
    if (!(await isAttachedTo(subject)) && !(await isChild(reader, of))) references.push(digest);
  }
  return { ...artifact, references };
}

/** Returns the selected artifact that the manifest is, is attached to, or is a child or copy of. */
async function findRoot(
  reader: Reader,
  filters: Filters,
  { depth, ...of }: ManifestOf & { readonly depth: number },
): Promise<Digest | null> {
  const artifact = await readArtifact(reader, filters, of);
  if (artifact === null) return null;
  if (artifact.references.length > 0) return of.digest;
  if (depth === depthMax) return null;
  const parents = await listParents(reader, of, parentsMax);
  for (const digest of [artifact.subject, artifact.original, ...parents].filter(
    (each) => each !== null,
  )) {
    const root = await findRoot(reader, filters, { ...of, digest, depth: depth + 1 });
    if (root !== null) return root;
  }
  return null;
}

const noTags: ReadonlySet<string> = new Set();

/** Most repositories have no accessory tags, which saves each copy the search for them. */
async function knownAccessoryTags(
  reader: Reader,
  repository: RepositoryName,
): Promise<ReadonlySet<string> | null> {
  const range = {
    start: tagsRange(repository, "sha256").start,
    end: tagsRange(repository, "sha513").start,
  };
  return (await reader.scan(range, { limit: 1, keysOnly: true })).length === 0 ? noTags : null;
}
