// The records of what the last import stored, by which the next one tells its own values from those
// of users. The keys follow `featurePrefix("importedContent", kind)`:
//
//   1  repository:text          JSON { description, pullCount }
//   2  repository:text digest   JSON `ImportedManifest`

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { withoutGenerated } from "../../content/manifests/lazy-copies.ts";
import type { ManifestOf } from "../../content/manifests/manifest-records.ts";
import type { Cause } from "../../core/cause.ts";
import { digestSegment, textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";

const version = 1;
const pageSize = 1_000;

export interface ImportedManifest {
  readonly labelIds: readonly number[];
  /** A user has pushed it here too, so no import deletes it. */
  readonly isLocal?: boolean | undefined;
}

export const decodeImported = (value: Uint8Array) => decodeJson<ImportedManifest>(value, version);
export const encodeImported = (record: ImportedManifest) => encodeJson(version, record);

export function importedRepositoryKey(repository: RepositoryName): Key {
  return bytes(featurePrefix("importedContent", 1) + textSegment(repository));
}

export function importedManifestKey(repository: RepositoryName, digest: Digest): Key {
  return bytes(
    featurePrefix("importedContent", 2) + textSegment(repository) + digestSegment(digest),
  );
}

export async function removeImportOf(transaction: Transaction, of: ManifestOf): Promise<void> {
  const key = importedManifestKey(of.repository, of.digest);
  if ((await transaction.get(key)) !== null) transaction.delete(key);
}

/** Call it in the transaction of a push. An ordinary push of a new manifest costs nothing. */
export async function noteImportOf(
  transaction: Transaction,
  push: ManifestOf & { readonly cause?: Cause | undefined },
  { isNew }: { readonly isNew: boolean },
): Promise<void> {
  if (isNew !== (push.cause?.type === "import")) return;
  const key = importedManifestKey(push.repository, push.digest);
  if (isNew) return transaction.put(key, encodeImported({ labelIds: [] }));
  const value = await transaction.get(key);
  const record = value && decodeImported(value);
  if (record && !record.isLocal) transaction.put(key, encodeImported({ ...record, isLocal: true }));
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
    const pushed = await withoutGenerated(reader, page);
    const keys = pushed.map(({ digest }) => importedManifestKey(repository, digest));
    const values = await reader.getMany(keys);
    if (values.some((value) => value === null || decodeImported(value).isLocal)) return false;
  }
  return true;
}
