// A restored artifact has its old push time, so that it displaces no newer one in a retention rule. The
// rule that deleted it would then delete it again, so retention and garbage collection spare it for a time.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { decodeRecord, findRecord } from "../entries/records.store.ts";
import { restoredKey } from "./keys.store.ts";

export const sparedMs = 7 * 24 * 60 * 60_000;

export interface RestoredRecord {
  readonly restoredMs: number;
  /** When the repository last lacked the artifact. */
  readonly absence?: { readonly fromMs: number; readonly untilMs: number } | undefined;
  /** The start timestamp of the restoring transaction, by which a retry recognizes its own commit. */
  readonly changeTs: string;
}

export function findRestored(reader: Reader, of: ManifestOf): Promise<RestoredRecord | null> {
  return findRecord<RestoredRecord>(reader, restoredKey(of));
}

/** Returns the times in the order of `digests`, with 0 for an artifact that was never restored. */
export async function readSparedUntil(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<number[]> {
  const values = await reader.getMany(digests.map((digest) => restoredKey({ repository, digest })));
  return values.map((value) =>
    value === null ? 0 : decodeRecord<RestoredRecord>(value).restoredMs + sparedMs,
  );
}

/** Runs in the transaction that deletes the manifest. */
export async function removeRestoredOf(transaction: Transaction, of: ManifestOf): Promise<void> {
  if ((await transaction.get(restoredKey(of))) !== null) transaction.delete(restoredKey(of));
}
