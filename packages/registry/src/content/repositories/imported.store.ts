// The records of what the last import stored, by which the next one tells its own values from those
// of users.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { byManifest, type Cause, json, repository, table } from "../../base/index.ts";
import { withoutGenerated } from "../manifests/lazy-copies.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";

const pageSize = 1_000;

export interface ImportedManifest {
  readonly labelIds: readonly number[];
  /** A user has pushed it here too, so no import deletes it. */
  readonly isLocal?: boolean | undefined;
}

export interface RepositoryValues {
  readonly description: string;
  readonly pullCount: number;
}

export const importedRepositories = table({
  prefix: ["importedContent", 1],
  key: repository,
  value: json<RepositoryValues>(),
  name: "the last import of the repository",
  // The next import then adds no pulls, instead of adding all of them again.
  repair: () => ({ description: "", pullCount: Number.MAX_SAFE_INTEGER }),
});

/** A manifest without this record is a user's, which no import deletes. */
export const importedManifests = table({
  prefix: ["importedContent", 2],
  key: byManifest,
  value: json<ImportedManifest>(),
  name: "the import of",
  repair: "delete",
  deletedWith: "manifest",
});

/** Call it in the transaction of a push. An ordinary push of a new manifest costs nothing. */
export async function noteImportOf(
  transaction: Transaction,
  push: ManifestOf & { readonly cause?: Cause | undefined },
  { isNew }: { readonly isNew: boolean },
): Promise<void> {
  if (isNew !== (push.cause?.type === "import")) return;
  if (isNew) return importedManifests.put(transaction, push, { labelIds: [] });
  const record = await importedManifests.get(transaction, push);
  if (record && !record.isLocal)
    importedManifests.put(transaction, push, { ...record, isLocal: true });
}

/** Returns true if only imports have pushed these manifests. */
export async function areCopies(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<boolean> {
  for (let at = 0; at < digests.length; at += pageSize) {
    // An eStargz copy is no user's push. It stays or goes with its original.
    const page = digests.slice(at, at + pageSize).map((digest) => ({ repository, digest }));
    const records = await importedManifests.getMany(reader, await withoutGenerated(reader, page));
    if (records.some((record) => record === null || record.isLocal)) return false;
  }
  return true;
}
