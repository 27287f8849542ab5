// The request to convert a manifest. It exists from the request until the copy is attached, or as long as
// the original if it has something to report. Its state is that of its task, which it outlives.
//
//   featurePrefix("lazyPull", 3) repository:text original:digest

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ManifestOf } from "../../content/manifests/manifest-records.ts";
import { digestSegment, textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";

const recordVersion = 1;

export interface ConversionRecord {
  readonly task: number;
  /** Who requested it, or pushed the image. */
  readonly actor: string;
  /** Why the job has failed for good. */
  readonly failure?: string;
  /** What the job, which has succeeded, could not convert. */
  readonly warning?: string;
}

function conversionKey({ repository, digest }: ManifestOf): Key {
  return bytes(featurePrefix("lazyPull", 3) + textSegment(repository) + digestSegment(digest));
}

/** Returns the records in the order of `digests`. */
export async function findConversionRecords(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(ConversionRecord | null)[]> {
  if (digests.length === 0) return [];
  const keys = digests.map((digest) => conversionKey({ repository, digest }));
  return (await reader.getMany(keys)).map((value) =>
    readable(value, (record) => decodeJson<ConversionRecord>(record, recordVersion)),
  );
}

export async function findConversionRecord(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<ConversionRecord | null> {
  return (await findConversionRecords(reader, repository, [digest]))[0] ?? null;
}

export function putConversionRecord(
  transaction: Transaction,
  original: ManifestOf,
  record: ConversionRecord,
): void {
  transaction.put(conversionKey(original), encodeJson(recordVersion, record));
}

export async function removeConversionOf(
  transaction: Transaction,
  original: ManifestOf,
): Promise<void> {
  const key = conversionKey(original);
  if ((await transaction.get(key)) !== null) transaction.delete(key);
}
