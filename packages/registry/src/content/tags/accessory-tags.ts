// Accessories that are attached by a tag made from their subject's digest: cosign's `sha256-HEX.sig`,
// `.att` and `.sbom`, and the index under `sha256-HEX` that clients maintain for registries without a
// referrers API (OCI distribution-spec, "Referrers Tag Schema").
//
// Cosign adds a signature by moving the tag to a new manifest. The old manifest is then recorded as a
// former accessory, so that it is still deleted with its subject.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { digestAlgorithm, digestHex, mediaTypes } from "@sampan/oci/model";
import { formerAccessories, formerSubjects } from "../gc/tables.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { manifestLinks, type TagRecord, tagRecords } from "../manifests/manifest-records.ts";
import { listTagsOf } from "./tags.ts";

export interface AccessoryTag extends TagRecord {
  readonly tag: Tag;
}

/** Returns the tags that attach accessories to the subject. */
export async function accessoryTagsOf(
  reader: Reader,
  { repository, digest: subject }: ManifestOf,
): Promise<AccessoryTag[]> {
  // The specification truncates the hash to 64 characters.
  const start = `${digestAlgorithm(subject)}-${digestHex(subject).slice(0, 64)}`;
  // Most manifests have none, which one scan shows. The slash sorts right after the dot.
  const all = {
    start: tagRecords.key({ repository, tag: start as Tag }),
    end: tagRecords.key({ repository, tag: `${start}/` as Tag }),
  };
  if ((await reader.scan(all, { limit: 1, keysOnly: true })).length === 0) return [];
  const tags = ["", ".sig", ".att", ".sbom"].map((suffix) => `${start}${suffix}` as Tag);
  const records = await tagRecords.readable.getMany(
    reader,
    tags.map((tag) => ({ repository, tag })),
  );
  const found: AccessoryTag[] = [];
  for (const [index, tag] of tags.entries()) {
    const stored = records[index] ?? null;
    if (stored === null) continue;
    const record = { ...stored, tag };
    if (record.digest !== subject && (await isAttachment(reader, record))) found.push(record);
  }
  return found;
}

/** An ordinary image may have such a tag too: some mirroring tools tag images with a digest. */
export async function isAttachment(
  reader: Reader,
  { tag, digest, mediaType }: Pick<AccessoryTag, "tag" | "digest" | "mediaType">,
): Promise<boolean> {
  if (!tag.includes(".")) return mediaType === mediaTypes.ociIndex;
  if (!tag.endsWith(".sig")) return true;
  return (await manifestOutlines.readable.get(reader, digest))?.isAccessory === true;
}

/** Returns the subject that the tag names. A truncated sha512 hash names none. */
export function subjectOfTag(tag: Tag): Digest | null {
  const hex = /^sha256-([0-9a-f]{64})(?:\.(?:sig|att|sbom))?$/.exec(tag)?.[1];
  return hex === undefined ? null : (`sha256:${hex}` as Digest);
}

/** Call it when a tag is moved away or deleted, and the manifest that it pointed to stays. */
export async function recordTagLoss(
  transaction: Transaction,
  repository: RepositoryName,
  lost: AccessoryTag,
): Promise<void> {
  const subject = subjectOfTag(lost.tag);
  if (subject === null || subject === lost.digest) return;
  if (await isAttachment(transaction, lost)) {
    recordFormerAccessory(transaction, { repository, digest: lost.digest }, subject);
  }
}

export function recordFormerAccessory(
  transaction: Transaction,
  { repository, digest }: ManifestOf,
  subject: Digest,
): void {
  formerAccessories.put(transaction, { repository, subject, digest }, true);
  formerSubjects.put(transaction, { repository, digest, subject }, true);
}

export function forgetFormerAccessory(
  transaction: Transaction,
  { repository, digest }: ManifestOf,
  subject: Digest,
): void {
  formerAccessories.delete(transaction, { repository, subject, digest });
  formerSubjects.delete(transaction, { repository, digest, subject });
}

/** Further records are removed when their subject is deleted. */
const formerSubjectsMax = 64;

/** Call it in the transaction that deletes the manifest. */
export async function forgetFormerSubjects(
  transaction: Transaction,
  of: ManifestOf,
): Promise<void> {
  for (const subject of await formerSubjectsOf(transaction, of)) {
    forgetFormerAccessory(transaction, of, subject);
  }
}

async function formerSubjectsOf(reader: Reader, of: ManifestOf): Promise<Digest[]> {
  const range = formerSubjects.range({ repository: of.repository, digest: of.digest });
  const rows = await formerSubjects.scanIds(reader, range, { limit: formerSubjectsMax });
  return rows.map(({ subject }) => subject);
}

/** Returns true if the repository has a manifest that this one refers to, or is or was attached to. */
export async function hasSubject(reader: Reader, of: ManifestOf): Promise<boolean> {
  return (await findSubject(reader, of)) !== null;
}

/** Returns the first such manifest, or null. */
export async function findSubject(reader: Reader, of: ManifestOf): Promise<Digest | null> {
  const subjects = await subjectsOf(reader, of);
  const [subject = null] = await manifestLinks.existing(reader, subjects, (digest) => ({
    repository: of.repository,
    digest,
  }));
  return subject;
}

/** Returns all such digests, also those that the repository lacks. */
export async function subjectsOf(reader: Reader, of: ManifestOf): Promise<Digest[]> {
  const { repository, digest } = of;
  const [outline, tags, former] = await Promise.all([
    manifestOutlines.readable.get(reader, digest),
    listTagsOf(reader, repository, { digest, limit: formerSubjectsMax }),
    formerSubjectsOf(reader, of),
  ]);
  return [outline?.subject ?? null, ...tags.map(subjectOfTag), ...former].filter(
    (each): each is Digest => each !== null && each !== digest,
  );
}
