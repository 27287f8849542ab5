// What is known about the conversion of a layer, in any repository. Garbage collection deletes the record
// with the layer. The converted blob may be gone earlier, so readers look it up.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { LayerConversion } from "@sampan/oci/layers";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { digest, json, table } from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";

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

export const layerRecords = table({
  prefix: ["lazyPull", 4],
  key: digest,
  value: json<LayerRecord>(),
  name: "the eStargz conversion of the layer",
  ifDamaged: "absent",
  repair: "delete",
});

export async function findLayerRecord(reader: Reader, layer: Digest): Promise<LayerRecord> {
  return (await layerRecords.get(reader, layer)) ?? {};
}

export async function putLayerRecord(
  transaction: Transaction,
  layer: Digest,
  record: LayerRecord,
): Promise<void> {
  const isEmpty = record.done === undefined && record.claim === undefined;
  if (isEmpty || !(await blobRecords.has(transaction, layer))) {
    layerRecords.delete(transaction, layer);
  } else layerRecords.put(transaction, layer, record);
}
