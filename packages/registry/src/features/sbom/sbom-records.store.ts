// The SBOM record of a manifest. It exists only while the repository has the manifest: a writer
// locks the manifest link or reads the record, and the manifest's deletion removes it.
//
//   featurePrefix("sbom", 1) repository:text digest

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ManifestOf } from "../../content/manifests/manifest-records.ts";
import { digestSegment, textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import type { SbomRecord } from "./sbom.core.ts";

const recordVersion = 1;

function sbomKey({ repository, digest }: ManifestOf): Key {
  return bytes(featurePrefix("sbom", 1) + textSegment(repository) + digestSegment(digest));
}

export async function findSbomRecord(
  reader: Reader,
  manifest: ManifestOf,
): Promise<SbomRecord | null> {
  const value = await reader.get(sbomKey(manifest));
  return value === null ? null : decodeJson<SbomRecord>(value, recordVersion);
}

/** Returns the records in the order of `digests`. */
export async function findSbomRecords(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(SbomRecord | null)[]> {
  if (digests.length === 0) return [];
  const values = await reader.getMany(digests.map((digest) => sbomKey({ repository, digest })));
  return values.map((value) =>
    value === null ? null : decodeJson<SbomRecord>(value, recordVersion),
  );
}

export function putSbomRecord(
  transaction: Transaction,
  manifest: ManifestOf,
  record: SbomRecord,
): void {
  transaction.put(sbomKey(manifest), encodeJson(recordVersion, record));
}

export async function removeSbomOf(transaction: Transaction, manifest: ManifestOf): Promise<void> {
  const key = sbomKey(manifest);
  if ((await transaction.get(key)) !== null) transaction.delete(key);
}
