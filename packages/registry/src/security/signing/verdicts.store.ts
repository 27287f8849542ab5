// The stored verdicts of images, and the pending refreshes of them.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { inProject, json, type ProjectName, project, table, text } from "../../base/index.ts";
import {
  type Attachment,
  type ImageVerdict,
  type ManifestOf,
  manifestLinks,
  referrerRecords,
  signatureTag,
  storedVerdicts,
  tagRecords,
} from "../../content/index.ts";

/** Does nothing if the image has been deleted. */
export async function putVerdict(
  transaction: Transaction,
  image: ManifestOf,
  verdict: ImageVerdict,
): Promise<void> {
  if (!(await manifestLinks.has(transaction, image))) return;
  storedVerdicts.put(transaction, image, verdict);
}

/** Further referrers are verified only when they are pushed. */
const referrersMax = 2_000;

/** Returns the manifest under the image's `.sig` tag and the image's referrers. */
export async function listAttachments(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<{ readonly attachments: Attachment[]; readonly more: boolean }> {
  const [signature, referrers] = await Promise.all([
    tagRecords.readable.get(reader, { repository, tag: signatureTag(digest) }),
    referrerRecords.scanIds(reader, referrerRecords.range({ repository, subject: digest }), {
      limit: referrersMax + 1,
    }),
  ]);
  const attachments = signature === null ? [] : [{ digest: signature.digest, isTagged: true }];
  for (const referrer of referrers.slice(0, referrersMax)) {
    attachments.push({ digest: referrer.digest, isTagged: false });
  }
  return { attachments, more: referrers.length > referrersMax };
}

export async function isAttached(
  reader: Reader,
  { repository, digest }: ManifestOf,
  attachment: Attachment,
): Promise<boolean> {
  if (!attachment.isTagged) {
    return await referrerRecords.has(reader, {
      repository,
      subject: digest,
      digest: attachment.digest,
    });
  }
  const tag = await tagRecords.readable.get(reader, { repository, tag: signatureTag(digest) });
  return tag?.digest === attachment.digest;
}

export interface Refresh {
  /** Null for all projects. */
  readonly project: ProjectName | null;
  /** The last image that was refreshed, or null at the start. */
  readonly after: ManifestOf | null;
}

export const refreshes = table<ProjectName | null, Refresh>({
  prefix: ["signing", 17],
  key: { encode: (name) => text.encode(name ?? ""), decode: (key) => project.decode(key) || null },
  value: json(),
  name: (name) => `the refresh of signature verdicts in ${name ?? "all projects"}`,
  repair: (_, name) => ({ project: name, after: null }),
});

export async function firstRefresh(reader: Reader): Promise<Refresh | null> {
  const [row] = await refreshes.scan(reader, refreshes.range(), { limit: 1 });
  return row?.value ?? null;
}

/** Returns the next images of a refresh, which are those that have a stored verdict. */
export function imagesToRefresh(
  reader: Reader,
  { project, after }: Refresh,
  limit: number,
): Promise<ManifestOf[]> {
  const range =
    project === null
      ? storedVerdicts.range(null, after)
      : inProject(storedVerdicts, project, after);
  return storedVerdicts.scanIds(reader, range, { limit });
}
