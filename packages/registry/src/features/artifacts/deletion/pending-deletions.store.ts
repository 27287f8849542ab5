// Reads the deletions that are not finished, also those whose record is unreadable.

import type { Reader } from "@sampan/kv/txn";
import {
  type PendingRecord,
  pendingDeletions,
  unknownDeletion,
} from "../../../content/gc/tables.ts";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { readable } from "../../../meta/record-bytes.ts";

export interface PendingDeletion extends ManifestOf, PendingRecord {}

export async function findPendingDeletion(
  reader: Reader,
  of: ManifestOf,
): Promise<PendingDeletion | null> {
  const value = await reader.get(pendingDeletions.key(of));
  return value === null ? null : pendingOf(of, value);
}

export async function listPendingDeletions(
  reader: Reader,
  limit: number,
): Promise<PendingDeletion[]> {
  const entries = await reader.scan(pendingDeletions.range(), { limit });
  return entries.map(({ key, value }) => pendingOf(pendingDeletions.idOf(key), value));
}

function pendingOf({ repository, digest }: ManifestOf, value: Uint8Array): PendingDeletion {
  return { repository, digest, ...(readable(value, pendingDeletions.decode) ?? unknownDeletion) };
}
