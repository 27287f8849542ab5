// Which manifests garbage collection may delete. As in Harbor, these are the untagged ones, except for the
// children of an index, and the referrers and eStargz copy of a manifest that exists. A manifest that was
// pushed recently, for the first time or again, also stays: its tag or index may be about to arrive.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { hasRows } from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { heldBlobs } from "../blobs/manifest-blobs.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { copyOrigins } from "../manifests/lazy-copies.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { lastPushMs } from "../manifests/repeated-pushes.ts";
import { referenceRows } from "../references.ts";
import { manifestTags } from "../tags/tag-times.ts";

/** A set of manifests, keyed by `manifestName`. */
export type ManifestSet = Pick<ReadonlySet<string>, "has">;

export function manifestName({ repository, digest }: ManifestOf): string {
  return `${repository}@${digest}`;
}

/** Content with this many references or more is assumed to be needed. */
const parentsMax = 1_000;

/** Manifests in `gone` are treated as deleted. A manifest pushed since `sinceMs` is needed. */
export async function isManifestNeeded(
  reader: Reader,
  of: ManifestOf,
  criteria: { readonly sinceMs: number; readonly gone: ManifestSet },
): Promise<boolean> {
  const { repository, digest } = of;
  if (await hasRows(reader, manifestTags.range({ repository, digest }))) return true;
  const [pushedMs, outline, origin] = await Promise.all([
    lastPushMs(reader, of),
    reader.get(manifestOutlines.key(digest)), // tidy: decoded only if needed
    copyOrigins.get(reader, of),
  ]);
  if (pushedMs === null || outline === null) return false;
  if (pushedMs >= criteria.sinceMs || (await hasParent(reader, of, criteria.gone))) return true;
  const subject = manifestOutlines.decode(outline).subject ?? origin?.original ?? null;
  if (subject === null || criteria.gone.has(manifestName({ repository, digest: subject })))
    return false;
  return manifestLinks.has(reader, { repository, digest: subject });
}

/** Tags per scan of `mayBeUntagged`. */
const tagsMax = 1_000;

/**
 * Leaves out the manifests that one scan shows to have a tag, which saves a scan for each. They must be
 * in key order and close together.
 */
export async function mayBeUntagged<Manifest extends { readonly digest: Digest }>(
  reader: Reader,
  repository: RepositoryName,
  manifests: readonly Manifest[],
): Promise<Manifest[]> {
  const [first, last] = [manifests[0], manifests.at(-1)];
  if (first === undefined || last === undefined) return [];
  const { start } = manifestTags.range({ repository, digest: first.digest });
  const { end } = manifestTags.range({ repository, digest: last.digest });
  const tags = await manifestTags.scanIds(reader, { start, end }, { limit: tagsMax });
  const tagged = new Set(tags.map(({ digest }) => digest));
  return manifests.filter(({ digest }) => !tagged.has(digest));
}

/** Returns true if an index of the repository that is not in `gone` lists the manifest. */
export function hasParent(reader: Reader, of: ManifestOf, gone: ManifestSet): Promise<boolean> {
  return hasOther(reader, { digest: of.digest, kind: "child", repository: of.repository }, gone);
}

/** Returns true if a manifest that is not in `gone` has a reference of this kind to the digest. */
async function hasOther(
  reader: Reader,
  of: {
    readonly digest: Digest;
    readonly kind: "blob" | "child";
    readonly repository: RepositoryName | null;
  },
  gone: ManifestSet,
): Promise<boolean> {
  const { digest, kind } = of;
  const range = referenceRows.range({
    digest,
    kind,
    ...(of.repository && { repository: of.repository }),
  });
  const rows = await referenceRows.scanIds(reader, range, { limit: parentsMax });
  if (rows.length === parentsMax) return true;
  return rows.some(
    ({ repository, manifest }) =>
      !manifest || !gone.has(manifestName({ repository, digest: manifest })),
  );
}

/**
 * Returns the manifest's blobs that only manifests in `gone` reference, with their sizes. Skips the
 * blobs in `seen` and adds the others to it.
 */
export async function ownBlobs(
  reader: Reader,
  manifest: ManifestOf,
  { gone, seen }: { readonly gone: ManifestSet; readonly seen: Set<Digest> },
): Promise<ReadonlyMap<Digest, number>> {
  const own = new Map<Digest, number>();
  const outline = await manifestOutlines.readable.get(reader, manifest.digest);
  if (outline === null) return own;
  const held = await heldBlobs(reader, manifest, outline);
  const blobs = held.filter((blob) => !seen.has(blob));
  for (const blob of blobs) seen.add(blob);
  const values = await blobRecords.readable.getMany(reader, blobs);
  for (const [index, blob] of blobs.entries()) {
    const value = values[index] ?? null;
    if (value === null) continue;
    const of = { digest: blob, kind: "blob", repository: null } as const;
    if (!(await hasOther(reader, of, gone))) own.set(blob, value.bytes);
  }
  return own;
}
