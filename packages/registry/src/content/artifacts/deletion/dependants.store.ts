// Which manifests are deleted together with another one. These functions only read;
// artifact-removal.store.ts applies the same rules again in the transaction of each deletion.

import type { Range, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { oneSnapshot, type Read, readBatch, scanPages } from "../../../base/index.ts";
import { formerAccessories } from "../../gc/tables.ts";
import { hasParent, type ManifestSet, manifestName } from "../../gc/untagged.store.ts";
import { hasTag } from "../../manifests/artifact-visibility.ts";
import { manifestOutlines } from "../../manifests/content-records.ts";
import { copyOrigins, findCopy, isGenerated } from "../../manifests/lazy-copies.ts";
import type { ManifestOf } from "../../manifests/manifest-records.ts";
import { manifestLinks, referrerRecords } from "../../manifests/manifest-records.ts";
import { lastPushMs } from "../../manifests/repeated-pushes.ts";
import { salvageManifest } from "../../manifests/salvage.ts";
import { accessoryTagsOf } from "../../tags/accessory-tags.ts";
import { manifestTags } from "../../tags/tag-times.ts";

/**
 * How a manifest depends on the deleted one: it is an entry of that index, has it as `subject`, has or
 * once had one of its accessory tags, or is its eStargz copy.
 */
export type Relation = "child" | "referrer" | "attachment" | "copy";

export interface Dependant extends ManifestOf {
  readonly relation: Relation;
}

const keysPage = 256;

async function* keysIn(read: Read, all: Range): AsyncGenerator<Uint8Array> {
  for await (const page of scanPages(read, all, { limit: keysPage, keysOnly: true })) {
    for (const { key } of page) yield key;
  }
}

/** Yields every dependant, except for those that still have their accessory tag (`accessoryTagsOf`). */
export async function* dependantsOf(
  read: Read,
  { repository, digest }: ManifestOf,
  children: readonly Digest[],
): AsyncGenerator<Dependant> {
  for await (const key of keysIn(read, formerAccessories.range({ repository, subject: digest }))) {
    yield { repository, digest: formerAccessories.idOf(key).digest, relation: "attachment" };
  }
  for await (const referrer of referrersOf(read, { repository, digest })) {
    yield { repository, digest: referrer, relation: "referrer" };
  }
  // The copy of an index comes before the children, because it also lists those that were not converted.
  const copy = await read((reader) => findCopy(reader, { repository, digest }));
  if (copy !== null) yield { repository, digest: copy, relation: "copy" };
  for (const child of children) yield { repository, digest: child, relation: "child" };
}

/** Returns the children that depend on the index. What a user has pushed never depends on a copy. */
export async function dependentChildren(
  reader: Reader,
  index: ManifestOf,
  children: readonly Digest[],
): Promise<readonly Digest[]> {
  if (children.length === 0 || !(await isGenerated(reader, index))) return children;
  const origins = await copyOrigins.getMany(
    reader,
    children.map((digest) => ({ ...index, digest })),
  );
  return children.filter((_, at) => origins[at]?.isPushed === false);
}

export async function* referrersOf(read: Read, subject: ManifestOf): AsyncGenerator<Digest> {
  const range = referrerRecords.range({ repository: subject.repository, subject: subject.digest });
  for await (const key of keysIn(read, range)) yield referrerRecords.idOf(key).digest;
}

export async function hasAccessories(reader: Reader, of: ManifestOf): Promise<boolean> {
  const first = { limit: 1, keysOnly: true };
  const [copy, ...found] = await Promise.all([
    findCopy(reader, of),
    accessoryTagsOf(reader, of),
    reader.scan(formerAccessories.range({ repository: of.repository, subject: of.digest }), first),
    reader.scan(referrerRecords.range({ repository: of.repository, subject: of.digest }), first),
  ]);
  return copy !== null || found.some((entries) => entries.length > 0);
}

/** Manifests and tags that are treated as already deleted. */
export interface Removed {
  readonly manifests: ManifestSet;
  readonly tags: Pick<ReadonlySet<Tag>, "has">;
}

export const nothingRemoved: Removed = { manifests: new Set(), tags: new Set() };

/**
 * Returns true if something other than the deleted manifest needs the dependant: an index, a subject that
 * exists, or a tag. A referrer's own tags do not count, as in Harbor. With `keepSinceMs`, neither a child
 * that was pushed since then nor anything with a tag is deleted. A damaged dependant stays too, and so does
 * a copy that a user has pushed.
 */
export async function isDependantNeeded(
  reader: Reader,
  dependant: Dependant,
  { removed, keepSinceMs }: { readonly removed: Removed; readonly keepSinceMs: number | null },
): Promise<boolean> {
  const { repository, digest, relation } = dependant;
  if (await hasParent(reader, dependant, removed.manifests)) return true;
  const [link, outline, origin] = await readBatch(reader, [
    manifestLinks.withFallback("unreadable").at({ repository, digest }),
    manifestOutlines.readable.at(digest),
    copyOrigins.at(dependant),
  ]);
  if (relation === "copy" && origin?.isPushed !== false) return true;
  const original = origin && { repository, digest: origin.original };
  if (original !== null && (await needsItsCopy(reader, original, removed))) return true;
  if (link === "unreadable" || (link !== null && outline === null)) return true;
  const subject = outline?.subject ?? null;
  if (subject !== null && (await exists(reader, repository, subject, removed))) return true;
  if (relation === "child" && keepSinceMs !== null) {
    const pushedMs = await lastPushMs(reader, dependant);
    if (pushedMs !== null && pushedMs >= keepSinceMs) return true;
  }
  if (relation === "referrer" && keepSinceMs === null) return false;
  for await (const tag of tagsOf(reader, dependant)) if (!removed.tags.has(tag)) return true;
  return false;
}

/** The copy of an untagged child is reached only through the copy of an index. */
async function needsItsCopy(
  reader: Reader,
  original: ManifestOf,
  removed: Removed,
): Promise<boolean> {
  if (!(await exists(reader, original.repository, original.digest, removed))) return false;
  return (
    (await hasTag(reader, original)) || !(await hasParent(reader, original, removed.manifests))
  );
}

async function exists(
  reader: Reader,
  repository: RepositoryName,
  digest: Digest,
  removed: Removed,
): Promise<boolean> {
  if (removed.manifests.has(manifestName({ repository, digest }))) return false;
  return manifestLinks.has(reader, { repository, digest });
}

export async function* tagsOf(
  reader: Reader,
  { repository, digest }: ManifestOf,
): AsyncGenerator<Tag> {
  for await (const key of keysIn(oneSnapshot(reader), manifestTags.range({ repository, digest }))) {
    yield manifestTags.idOf(key).tag;
  }
}

export interface DeletionPlan {
  /** The root and all manifests that are deleted with it. */
  readonly manifests: readonly ManifestOf[];
  /** The tags that are deleted, without those of the root. */
  readonly tags: ReadonlySet<Tag>;
}

/** A caller's own reason to keep a child of a deleted index. */
export type IsChildKept = (reader: Reader, child: ManifestOf) => Promise<boolean>;

/** Returns what deleting `root` would delete, if the manifests of `gone` were deleted before. */
export async function planDeletion(
  reader: Reader,
  root: ManifestOf,
  options: {
    readonly gone: ManifestSet;
    readonly keepSinceMs: number | null;
    readonly isChildKept?: IsChildKept | undefined;
  },
): Promise<DeletionPlan> {
  const { gone, keepSinceMs, isChildKept } = options;
  const { repository } = root;
  const planned = new Map([[manifestName(root), root]]);
  const tags = new Set<Tag>();
  const removed = {
    manifests: { has: (name: string) => planned.has(name) || gone.has(name) },
    tags,
  };
  const consider = async (dependant: Dependant): Promise<void> => {
    if (!(await exists(reader, repository, dependant.digest, removed))) return;
    if (await isDependantNeeded(reader, dependant, { removed, keepSinceMs })) return;
    if (dependant.relation === "child" && (await isChildKept?.(reader, dependant))) return;
    planned.set(manifestName(dependant), dependant);
    for await (const tag of tagsOf(reader, dependant)) tags.add(tag);
  };
  // The iterator of a map also visits the entries that are added meanwhile.
  for (const manifest of planned.values()) {
    const attached = await accessoryTagsOf(reader, manifest);
    for (const { tag } of attached) tags.add(tag);
    for (const { digest } of attached)
      await consider({ repository, digest, relation: "attachment" });
    const outline = await manifestOutlines.readable.get(reader, manifest.digest);
    const all = (outline ?? (await salvageManifest(reader, manifest))?.outline)?.children ?? [];
    const children = await dependentChildren(reader, manifest, all);
    for await (const dependant of dependantsOf((body) => body(reader), manifest, children)) {
      await consider(dependant);
    }
  }
  return { manifests: [...planned.values()], tags };
}
