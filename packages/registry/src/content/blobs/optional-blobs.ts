// Optional blobs are those that a manifest lists but its repository need not have: foreign
// (non-distributable) layers, and entries of an index that are not manifests.
//
// If the repository has such a blob, the manifest holds it with an ordinary reference, so it is safe from
// garbage collection and counts against the quota. Otherwise the manifest only awaits it. That grants
// nothing: it neither exposes nor retains a blob of another repository.
//
// A blob that arrives later is adopted by one waiting manifest, so the work does not grow with the
// number of images on one base layer. When that manifest is deleted, the next one adopts the blob.
// These transactions can miss each other (write skew), so garbage collection also tries to adopt every
// link before it marks or deletes it.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { getGroups, hasRows, live } from "../../base/index.ts";
import { awaitedBlobs } from "../gc/tables.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { blobLinks, referenceRows } from "../references.ts";
import { type BlobOf, isNamed, putLink, rescueBlob } from "./blob-links.ts";
import { blobRecords } from "./blob-records.ts";
import { findAdopter, holdBlob } from "./optional-blob-adoption.ts";

/** Returns the digests that the repository has. A blob that a client deleted does not count. */
export async function availableBlobs(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<Digest[]> {
  if (digests.length === 0) return [];
  const { links, blobs } = await getGroups(reader, {
    links: digests.map((digest) => blobLinks.key({ repository, digest })),
    blobs: digests.map(blobRecords.key),
  });
  const available: Digest[] = [];
  for (const [index, digest] of digests.entries()) {
    const link = links[index] ?? null;
    if (link === null || blobs[index] === null) continue;
    const isDeleted = blobLinks.decode(link).state.type === "condemned";
    if (!isDeleted || (await isNamed(reader, { repository, digest }))) available.push(digest);
  }
  return available;
}

export function awaitBlob(transaction: Transaction, manifest: ManifestOf, blob: Digest): void {
  awaitedBlobs.put(
    transaction,
    { blob, repository: manifest.repository, manifest: manifest.digest },
    true,
  );
}

/**
 * Makes a stored manifest hold or await each of its optional blobs. Only one that format 2 stored may do
 * neither: the migration calls this, and so does the push that repairs a manifest it could not read.
 */
export async function trackOptionalBlobs(
  transaction: Transaction,
  of: ManifestOf,
  optionalBlobs: readonly Digest[],
): Promise<void> {
  if (optionalBlobs.length === 0) return;
  const { repository, digest: manifest } = of;
  const { held, awaited } = await getGroups(transaction, {
    held: optionalBlobs.map((blob) =>
      referenceRows.key({ digest: blob, kind: "blob", repository, manifest }),
    ),
    awaited: optionalBlobs.map((blob) => awaitedBlobs.key({ blob, repository, manifest })),
  });
  const untracked = optionalBlobs.filter((_, at) => held[at] === null && awaited[at] === null);
  // Conflicts with a deletion of the manifest, which would leave the new records behind.
  if (untracked.length > 0)
    await transaction.lock([manifestLinks.key({ repository, digest: manifest })]);
  for (const blob of untracked) awaitBlob(transaction, of, blob);
  const notHeld = optionalBlobs.filter((_, at) => held[at] === null);
  await adoptBlobs(
    transaction,
    notHeld.map((digest) => ({ repository, digest })),
  );
}

/** Reads that run concurrently. */
const readsTogetherMax = 64;
/** Adoptions in one transaction; garbage collection, which passes fewer blobs, does the rest. */
const adoptionsMax = 128;

/** Lets a waiting manifest hold each blob that its repository has and no manifest there holds yet. */
export async function adoptBlobs(
  transaction: Transaction,
  blobs: readonly BlobOf[],
): Promise<void> {
  if (blobs.length === 0) return;
  // In most registries no manifest awaits anything, which one scan shows.
  if (blobs.length > 1 && !(await hasRows(transaction, awaitedBlobs.range()))) return;
  let adoptions = 0;
  for (let start = 0; start < blobs.length; start += readsTogetherMax) {
    const batch = blobs.slice(start, start + readsTogetherMax);
    const adopters = await Promise.all(batch.map((blob) => findAdopter(transaction, blob)));
    for (const [index, blob] of batch.entries()) {
      const manifest = adopters[index] ?? null;
      if (manifest !== null && (await adoptIfLinked(transaction, blob, manifest))) adoptions += 1;
      if (adoptions === adoptionsMax) return;
    }
  }
}

async function adoptIfLinked(
  transaction: Transaction,
  of: BlobOf,
  manifest: Digest,
): Promise<boolean> {
  const { repository, digest } = of;
  const keys = [blobLinks.key({ repository, digest }), blobRecords.key(digest)];
  const [linkValue = null, blobValue = null] = await transaction.getMany(keys);
  if (linkValue === null || blobValue === null) return false;
  const link = blobLinks.decode(linkValue);
  if (link.state.type === "condemned") return false;
  if (link.state.type === "unused") putLink(transaction, of, { ...link, state: live });
  const blob = blobRecords.decode(blobValue);
  rescueBlob(transaction, digest, blob);
  await holdBlob(transaction, { repository, digest, bytes: blob.bytes }, manifest);
  return true;
}
