// Stored verdicts. Each key starts with `featurePrefix("signing", kind)`; signers have lower kinds.
//
//   kind  segments                  value
//   16    repository:text digest    the verdict of an image that has attachments
//   17    project:text              a pending refresh of verdicts; an empty name means all projects

import type { Key, Range, Reader, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { decodeTag, type ManifestOf } from "../../content/manifests/manifest-records.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { digestSegment, textSegment } from "../../meta/key-segments.ts";
import {
  bytes,
  featurePrefix,
  keyAfter,
  manifestKey,
  readFeatureKey,
  readKey,
  referrerKey,
  referrersRange,
  tagKey,
  under,
} from "../../meta/keys.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { signatureTag } from "../artifacts/accessories/accessories.store.ts";
import type { Attachment, ImageVerdict } from "./verdict.core.ts";

const recordVersion = 1;
const verdictPrefix = featurePrefix("signing", 16);
const refreshPrefix = featurePrefix("signing", 17);

function verdictKey({ repository, digest }: ManifestOf): Key {
  return bytes(verdictPrefix + textSegment(repository) + digestSegment(digest));
}

export async function findVerdict(reader: Reader, image: ManifestOf): Promise<ImageVerdict | null> {
  const value = await reader.get(verdictKey(image));
  return value === null ? null : decodeJson<ImageVerdict>(value, recordVersion);
}

/** Does nothing if the image has been deleted. */
export async function putVerdict(
  transaction: Transaction,
  image: ManifestOf,
  verdict: ImageVerdict,
): Promise<void> {
  if ((await transaction.get(manifestKey(image.repository, image.digest))) === null) return;
  transaction.put(verdictKey(image), encodeJson(recordVersion, verdict));
}

/** Deletes the key even if it is absent, so as to conflict with a concurrent `putVerdict`. */
export async function removeVerdictOf(transaction: Transaction, image: ManifestOf): Promise<void> {
  transaction.delete(verdictKey(image));
}

/** Further referrers are verified only when they are pushed. */
const referrersMax = 2_000;

/** Returns the manifest under the image's `.sig` tag and the image's referrers. */
export async function listAttachments(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<{ readonly attachments: Attachment[]; readonly more: boolean }> {
  const [tag, entries] = await Promise.all([
    reader.get(tagKey(repository, signatureTag(digest))),
    reader.scan(referrersRange(repository, digest, null), {
      limit: referrersMax + 1,
      keysOnly: true,
    }),
  ]);
  const signature = readable(tag, decodeTag);
  const attachments = signature === null ? [] : [{ digest: signature.digest, isTagged: true }];
  for (const { key } of entries.slice(0, referrersMax)) {
    const segments = readKey(key);
    segments.text();
    segments.digest();
    attachments.push({ digest: segments.digest(), isTagged: false });
  }
  return { attachments, more: entries.length > referrersMax };
}

export async function isAttached(
  reader: Reader,
  { repository, digest }: ManifestOf,
  attachment: Attachment,
): Promise<boolean> {
  if (!attachment.isTagged) {
    return (await reader.get(referrerKey(repository, digest, attachment.digest))) !== null;
  }
  const tag = await reader.get(tagKey(repository, signatureTag(digest)));
  return readable(tag, decodeTag)?.digest === attachment.digest;
}

export interface Refresh {
  /** Null for all projects. */
  readonly project: ProjectName | null;
  /** The last image that was refreshed, or null at the start. */
  readonly after: ManifestOf | null;
}

function refreshKey(project: ProjectName | null): Key {
  return bytes(refreshPrefix + textSegment(project ?? ""));
}

export function putRefresh(transaction: Transaction, refresh: Refresh): void {
  transaction.put(refreshKey(refresh.project), encodeJson(recordVersion, refresh));
}

export function removeRefresh(transaction: Transaction, project: ProjectName | null): void {
  transaction.delete(refreshKey(project));
}

export async function firstRefresh(reader: Reader): Promise<Refresh | null> {
  const [entry] = await reader.scan(under(refreshPrefix), { limit: 1 });
  return entry === undefined ? null : decodeJson<Refresh>(entry.value, recordVersion);
}

/** Returns the next images of a refresh, which are those that have a stored verdict. */
export async function imagesToRefresh(
  reader: Reader,
  { project, after }: Refresh,
  limit: number,
): Promise<ManifestOf[]> {
  const all = under(project === null ? verdictPrefix : `${verdictPrefix}${project}/`);
  const range: Range = after === null ? all : { start: keyAfter(verdictKey(after)), end: all.end };
  const entries = await reader.scan(range, { limit, keysOnly: true });
  return entries.map(({ key }) => {
    const segments = readFeatureKey(key);
    return { repository: segments.text() as RepositoryName, digest: segments.digest() };
  });
}
