// Checks the content that a pushed manifest references: it must be in the repository, have the
// declared size and be safe from garbage collection. Works on the records that the push has read.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, Manifest, RepositoryName } from "@sampan/oci/model";
import { optionalBlobs, requiredBlobs, requiredManifests } from "@sampan/oci/model";
import { live, readable, type Values } from "../../base/index.ts";
import { linkCounts, putLink, rescueBlob } from "../blobs/blob-links.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { blobLinks } from "../references.ts";
import type { Outline } from "./content-records.ts";
import { manifestLinks } from "./manifest-records.ts";
import type { WithOrigin } from "./push-origin.ts";

export interface NamedContent extends WithOrigin {
  readonly repository: RepositoryName;
  readonly digest: Digest;
  /** True if the repository already has the pushed manifest. */
  readonly isLinked: boolean;
  readonly manifest: Manifest;
  /** Its `blobs` include the optional blobs that the repository has. */
  readonly outline: Outline;
  /** If true, children may be missing. */
  readonly sparse?: boolean;
  /** The repository's links and the blob records, in the order of the outline's blobs. */
  readonly links: Values;
  readonly blobs: Values;
  /** The manifest links, in the order of the outline's children. */
  readonly children: Values;
}

export async function missingDigests(reader: Reader, named: NamedContent): Promise<Digest[]> {
  const { repository, origin, outline, links, blobs, children } = named;
  if (origin?.type === "replication" && origin.ifStored && !named.isLinked) return [named.digest];
  // An entry of an index may be a blob.
  const held = new Set(outline.blobs);
  const absent = outline.children.filter(
    (digest, index) => children[index] === null && !held.has(digest),
  );
  const missing = named.sparse === true ? [] : absent;
  for (const [index, digest] of outline.blobs.entries()) {
    const link = links[index] ?? null;
    const of = { repository, digest };
    const blob = readable(blobs[index], blobRecords.decode);
    // A rebuild must keep the image, so that its blob can be repaired.
    const isUsable = blob !== null && (!blob.isDamaged || origin?.type === "rebuild");
    const there = link !== null && isUsable;
    const counts = there && (isUnused(link) || (await linkCounts(reader, link, of)));
    if (!counts) missing.push(digest);
  }
  return missing;
}

export interface SizeMismatch {
  readonly digest: Digest;
  readonly claimed: number;
  readonly stored: number;
}

/**
 * Returns the first descriptor whose size differs from the stored size. Missing content is skipped.
 * A digest may occur in several descriptors, and each is checked.
 */
export function sizeMismatch(named: NamedContent): SizeMismatch | null {
  const { manifest, outline, blobs, children } = named;
  const sizes = new Map<Digest, number>();
  for (const [index, digest] of outline.blobs.entries()) {
    const value = blobs[index] ?? null;
    if (value !== null) sizes.set(digest, blobRecords.decode(value).bytes);
  }
  for (const [index, digest] of outline.children.entries()) {
    const value = children[index] ?? null;
    if (value !== null) sizes.set(digest, manifestLinks.decode(value).bytes);
  }
  for (const { digest, size } of [...requiredBlobs(manifest), ...requiredManifests(manifest)]) {
    const stored = sizes.get(digest) ?? size;
    if (stored !== size) return { digest, claimed: size, stored };
  }
  return null;
}

/** Returns the size of the blobs and children that the repository has. */
export function namedBytes(manifest: Manifest, outline: Outline, children: Values): number {
  const held = new Set(outline.blobs);
  const blobs = [...requiredBlobs(manifest), ...optionalBlobs(manifest)]
    .filter(({ digest }) => held.has(digest))
    .reduce((sum, blob) => sum + blob.size, 0);
  const totals = children.map((value) =>
    value === null ? 0 : manifestLinks.decode(value).totalBytes,
  );
  // The sizes come from the client, so the sum is capped to fit the record's varint.
  return Math.min(
    totals.reduce((sum, total) => sum + total, blobs),
    totalBytesMax,
  );
}

const totalBytesMax = 2 ** 52;

/** Rewrites as live every referenced blob and link that garbage collection has marked. */
export function rescueNamed(transaction: Transaction, named: NamedContent): void {
  const { repository, outline, links, blobs } = named;
  for (const [index, digest] of outline.blobs.entries()) {
    const blob = blobs[index] ?? null;
    if (blob !== null) rescueBlob(transaction, digest, blobRecords.decode(blob));
    // Garbage collection marked the link because no manifest referenced the blob. Now one does.
    const link = links[index] ?? null;
    if (link === null || !isUnused(link)) continue;
    // `linkedMs` stays: unlike a new link, this one gets no entry in the garbage collection queue.
    putLink(transaction, { repository, digest }, { ...blobLinks.decode(link), state: live });
  }
}

function isUnused(link: Uint8Array): boolean {
  return readable(link, blobLinks.decode)?.state.type === "unused";
}
