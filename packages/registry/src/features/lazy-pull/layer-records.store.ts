// What is known about the conversion of a layer, in any repository. Garbage collection deletes the record
// with the layer. The converted blob may be gone earlier, so readers look it up.
//
//   featurePrefix("lazyPull", 4) layer:digest

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import type { LayerConversion } from "@sampan/oci/layers";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { digestSegment } from "../../meta/key-segments.ts";
import { blobKey, bytes, featurePrefix } from "../../meta/keys.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";

const recordVersion = 1;

/** The run that is converting the layer. It counts only while that run has its task's lease. */
export interface LayerClaim {
  readonly task: number;
  readonly run: number;
  /** The upload that the run writes. The run that takes over discards it. */
  readonly repository: RepositoryName;
  readonly uploadId: string;
}

export interface LayerRecord {
  /** `diffId` is the layer's own, which the conversion has verified. */
  readonly done?: { readonly diffId: Digest; readonly conversion: LayerConversion } | undefined;
  readonly claim?: LayerClaim | undefined;
}

export function layerRecordKey(layer: Digest): Key {
  return bytes(featurePrefix("lazyPull", 4) + digestSegment(layer));
}

export async function findLayerRecord(reader: Reader, layer: Digest): Promise<LayerRecord> {
  const value = await reader.get(layerRecordKey(layer));
  return readable(value, (record) => decodeJson<LayerRecord>(record, recordVersion)) ?? {};
}

export async function putLayerRecord(
  transaction: Transaction,
  layer: Digest,
  record: LayerRecord,
): Promise<void> {
  const isEmpty = record.done === undefined && record.claim === undefined;
  if (isEmpty || (await transaction.get(blobKey(layer))) === null) {
    transaction.delete(layerRecordKey(layer));
  } else transaction.put(layerRecordKey(layer), encodeJson(recordVersion, record));
}
