// Which manifests garbage collection may delete. As in Harbor, these are the untagged ones, except for the
// children of an index, and the referrers and eStargz copy of a manifest that exists. A manifest that was
// pushed recently, for the first time or again, also stays: its tag or index may be about to arrive.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { decodeBlob } from "../../content/blobs/blob-records.ts";
import { heldBlobs } from "../../content/blobs/manifest-blobs.ts";
import { decodeOutline } from "../../content/manifests/content-records.ts";
import { originIn, originKey } from "../../content/manifests/lazy-copies.ts";
import type { ManifestOf } from "../../content/manifests/manifest-records.ts";
import { lastPushMs } from "../../content/manifests/repeated-pushes.ts";
import {
  blobKey,
  manifestKey,
  manifestTagsRange,
  outlineKey,
  readKey,
  referencesRange,
} from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";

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
  const tags = manifestTagsRange(repository, digest);
  if ((await reader.scan(tags, { limit: 1, keysOnly: true })).length > 0) return true;
  const [pushedMs, outline, tie] = await Promise.all([
    lastPushMs(reader, of),
    reader.get(outlineKey(digest)),
    reader.get(originKey(of)),
  ]);
  if (pushedMs === null || outline === null) return false;
  if (pushedMs >= criteria.sinceMs || (await hasParent(reader, of, criteria.gone))) return true;
  const subject = decodeOutline(outline).subject ?? originIn(tie)?.original ?? null;
  if (subject === null || criteria.gone.has(manifestName({ repository, digest: subject })))
    return false;
  return (await reader.get(manifestKey(repository, subject))) !== null;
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
  const { start } = manifestTagsRange(repository, first.digest);
  const { end } = manifestTagsRange(repository, last.digest);
  const tagged = new Set<Digest>();
  for (const { key } of await reader.scan({ start, end }, { limit: tagsMax, keysOnly: true })) {
    const segments = readKey(key);
    segments.text();
    tagged.add(segments.digest());
  }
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
  const range = referencesRange(of.digest, of.kind, of.repository);
  const entries = await reader.scan(range, { limit: parentsMax, keysOnly: true });
  if (entries.length === parentsMax) return true;
  return entries.some(({ key }) => {
    const segments = readKey(key);
    segments.digest();
    segments.u8();
    const repository = segments.text() as RepositoryName;
    return !gone.has(manifestName({ repository, digest: segments.digest() }));
  });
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
  const outline = readable(await reader.get(outlineKey(manifest.digest)), decodeOutline);
  if (outline === null) return own;
  const held = await heldBlobs(reader, manifest, outline);
  const blobs = held.filter((blob) => !seen.has(blob));
  for (const blob of blobs) seen.add(blob);
  const values = await reader.getMany(blobs.map(blobKey));
  for (const [index, blob] of blobs.entries()) {
    const value = readable(values[index], decodeBlob);
    if (value === null) continue;
    const of = { digest: blob, kind: "blob", repository: null } as const;
    if (!(await hasOther(reader, of, gone))) own.set(blob, value.bytes);
  }
  return own;
}
