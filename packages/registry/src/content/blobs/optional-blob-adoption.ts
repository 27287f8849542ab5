// Lets a manifest hold an optional blob that arrived after it (optional-blobs.ts).

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { hasRows, projectOf } from "../../base/index.ts";
import { awaitedBlobs } from "../gc/tables.ts";
import { noteForJournal } from "../journal/notes.store.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { isNamedIn } from "../quotas/quota-charge.store.ts";
import { noteCount, quotaRecords } from "../quotas/tables.store.ts";
import { referenceRows } from "../references.ts";

interface BlobOf {
  readonly repository: RepositoryName;
  readonly digest: Digest;
}

/** Returns a manifest that awaits the blob, or null if there is none or another manifest holds it. */
export async function findAdopter(
  reader: Reader,
  { repository, digest }: BlobOf,
): Promise<Digest | null> {
  const range = awaitedBlobs.range({ blob: digest, repository });
  const [waiting] = await awaitedBlobs.scanIds(reader, range, { limit: 1 });
  if (waiting === undefined) return null;
  const isHeld = await hasRows(reader, referenceRows.range({ digest, kind: "blob", repository }));
  return isHeld ? null : waiting.manifest;
}

/** The caller makes sure that the blob and its link are live. */
export async function holdBlob(
  transaction: Transaction,
  { repository, digest, bytes }: BlobOf & { readonly bytes: number },
  manifest: Digest,
): Promise<void> {
  const project = projectOf(repository);
  if (project === null) return;
  // Conflicts with a deletion of the manifest, which would leave the new reference behind.
  await transaction.lock([manifestLinks.key({ repository, digest: manifest })]);
  noteForJournal(transaction, { type: "manifest", repository, digest: manifest });
  const quota = await quotaRecords.get(transaction, project);
  if (quota === null) {
    noteCount(transaction, project);
  } else {
    // The blob is already stored and in use, so it is charged even if that exceeds the limit.
    const addedBytes = (await isNamedIn(transaction, project, { kind: "blob", digest }))
      ? 0
      : bytes;
    const usedBytes = quota.usedBytes + addedBytes;
    const changeBytes = quota.changeBytes + addedBytes;
    quotaRecords.put(transaction, project, { ...quota, usedBytes, changeBytes });
  }
  awaitedBlobs.delete(transaction, { blob: digest, repository, manifest });
  referenceRows.put(transaction, { digest, kind: "blob", repository, manifest }, true);
}
