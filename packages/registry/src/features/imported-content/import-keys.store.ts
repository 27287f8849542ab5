// The records of what the last import stored, by which the next one tells its own values from those
// of users. The keys follow `featurePrefix("importedContent", kind)`:
//
//   1  repository:text          JSON { description, pullCount }
//   2  repository:text digest   JSON { labelIds }

import type { Key, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ManifestOf } from "../../content/manifests/manifest-records.ts";
import { digestSegment, textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";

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
