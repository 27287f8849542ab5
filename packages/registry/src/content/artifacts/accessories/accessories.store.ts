// Finds accessories, Harbor's term for signatures, SBOMs and other manifests that have an artifact
// as their subject. Signatures in cosign's legacy form identify the subject by their tag.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { hasRows } from "../../../base/index.ts";
import { manifestOutlines } from "../../manifests/content-records.ts";
import {
  describedManifests,
  type ManifestRecord,
  referrerRecords,
  tagRecords,
  tagsRange,
} from "../../manifests/manifest-records.ts";

export interface Accessory extends ManifestRecord {
  readonly digest: Digest;
  readonly subject: Digest;
  /** True for a signature in cosign's legacy form. */
  readonly isTagged: boolean;
}

/** Further referrers of an artifact are omitted. */
export const accessoriesMax = 1_000;

type Found = Pick<Accessory, "digest" | "subject" | "isTagged">;

/**
 * Returns the accessories of each subject, in order. Most repositories have no referrers, which a
 * single scan detects.
 */
export async function accessoriesOf(
  reader: Reader,
  repository: RepositoryName,
  subjects: readonly Digest[],
): Promise<Accessory[][]> {
  const all = referrerRecords.range({ repository });
  const [hasReferrers, tagged] = await Promise.all([
    hasRows(reader, all),
    signaturesOf(reader, repository, subjects),
  ]);
  const referring = hasReferrers ? await referrersOf(reader, repository, subjects) : [];
  const found = [...referring, ...tagged];
  const links = await describedManifests.getMany(
    reader,
    found.map(({ digest }) => ({ repository, digest })),
  );
  const accessories = found.flatMap((each, index) => {
    const link = links[index] ?? null;
    return link === null ? [] : [{ ...each, ...link }];
  });
  return subjects.map((subject) => accessories.filter((each) => each.subject === subject));
}

async function referrersOf(
  reader: Reader,
  repository: RepositoryName,
  subjects: readonly Digest[],
): Promise<Found[]> {
  const found = subjects.map(async (subject) => {
    const range = referrerRecords.range({ repository, subject });
    const rows = await referrerRecords.scanIds(reader, range, { limit: accessoriesMax });
    return rows.map(({ digest }): Found => ({ digest, subject, isTagged: false }));
  });
  return (await Promise.all(found)).flat();
}

/** Returns the signatures under cosign's `.sig` tags. */
export async function signaturesOf(
  reader: Reader,
  repository: RepositoryName,
  subjects: readonly Digest[],
): Promise<Found[]> {
  if (!(await hasSignatureTags(reader, repository))) return [];
  const tags = subjects.map((subject) => ({ repository, tag: signatureTag(subject) }));
  const records = await tagRecords.readable.getMany(reader, tags);
  const found = records.flatMap((record, index): Found[] => {
    const subject = subjects[index];
    if (record === null || subject === undefined) return [];
    return [{ digest: record.digest, subject, isTagged: true }];
  });
  if (found.length === 0) return [];
  // A manifest that has such a tag but is not a signature is listed as an artifact.
  const outlines = await manifestOutlines.readable.getMany(
    reader,
    found.map(({ digest }) => digest),
  );
  return found.filter((_, index) => {
    const outline = outlines[index] ?? null;
    return outline?.isAccessory === true && outline.subject === null;
  });
}

/** In most repositories this one scan saves a read per artifact. */
async function hasSignatureTags(reader: Reader, repository: RepositoryName): Promise<boolean> {
  const signatureRange = tagsRange(repository, signatureStart);
  const [first] = await tagRecords.scanIds(reader, signatureRange, { limit: 1 });
  return first?.tag.startsWith(signatureStart) === true;
}

const signatureStart = "sha";

/** `sha256-….sig`. */
export function signatureTag(subject: Digest): Tag {
  return `${subject.replace(":", "-")}.sig` as Tag;
}

export function isSignatureTag(tag: Tag): boolean {
  return /^sha(?:256-[0-9a-f]{64}|512-[0-9a-f]{128})\.sig$/.test(tag);
}

/** Returns the manifests that are not accessories. If tagged, these are listed as artifacts. */
export async function withoutAccessories(
  reader: Reader,
  digests: readonly Digest[],
): Promise<Digest[]> {
  const outlines = await manifestOutlines
    .withFallback({ isAccessory: false })
    .getMany(reader, digests);
  return digests.filter((_, index) => outlines[index] && !outlines[index].isAccessory);
}
