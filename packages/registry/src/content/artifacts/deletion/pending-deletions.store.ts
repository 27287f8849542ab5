// Reads the deletions that are not finished, also those whose record is unreadable.

import type { Reader } from "@sampan/kv/txn";
import { type PendingRecord, pendingDeletions, unknownDeletion } from "../../gc/tables.ts";
import type { ManifestOf } from "../../manifests/manifest-records.ts";

export interface PendingDeletion extends ManifestOf, PendingRecord {}

export async function findPendingDeletion(
  reader: Reader,
  of: ManifestOf,
): Promise<PendingDeletion | null> {
  const record = await pendingDeletions.withFallback(unknownDeletion).get(reader, of);
  return record && { repository: of.repository, digest: of.digest, ...record };
}

export async function listPendingDeletions(
  reader: Reader,
  limit: number,
): Promise<PendingDeletion[]> {
  const rows = await pendingDeletions
    .withFallback(unknownDeletion)
    .scan(reader, pendingDeletions.range(), { limit });
  return rows.map(({ id, value }) => ({ ...id, ...value }));
}
