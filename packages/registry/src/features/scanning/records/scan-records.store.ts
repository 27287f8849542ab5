// The stored records of a scanned manifest. They exist only while the repository has the manifest:
// a writer locks the manifest link or reads the record, and the manifest's deletion removes them.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { decodeJson, encodeJson, readable } from "../../../meta/record-bytes.ts";
import type { MergedSummary } from "../reports/index-scan.core.ts";
import type { Scan } from "../scan.core.ts";
import { scanKey } from "./scan-keys.store.ts";

const recordVersion = 1;

export interface ImageRecord extends Omit<Scan, "children"> {
  readonly type: "image";
  /** The job task of the latest request. */
  readonly task: number;
  /** Who requested it; absent if the registry did. */
  readonly operator?: string | undefined;
}

/** The status and result of an index are derived from the records of its images. */
export interface IndexRecord {
  readonly type: "index";
  readonly reportId: string;
  readonly children: readonly Digest[];
  readonly merged: MergedSummary | null;
}

export type ScanRecord = ImageRecord | IndexRecord;

/** What the built-in scanner needs to match an image again without reading its manifest. */
export interface LayerList {
  /** The indexed layers, from the lowest to the highest. */
  readonly layers: readonly Digest[];
  /** A reason for each layer that could not be read. */
  readonly skipped: readonly string[];
  /** Set for a model whose archives hold no program. */
  readonly isData?: true;
  /** Hashes of the packages' advisory lookup keys (key-hashes.core.ts). */
  readonly keyHashes: string;
  /** The same for only the packages that have findings. */
  readonly vulnerableHashes: string;
}

export function decodeScanRecord(value: Uint8Array): ScanRecord {
  return decodeJson<ScanRecord>(value, recordVersion);
}

/** An image whose record is unreadable counts as not scanned, so a new scan replaces it. */
export async function findScanRecord(
  reader: Reader,
  manifest: ManifestOf,
): Promise<ScanRecord | null> {
  const value = await reader.get(scanKey("record", manifest));
  return readable(value, decodeScanRecord);
}

/** Returns the records in the order of `manifests`, of which there may be `readKeysMax`. */
export async function findScanRecords(
  reader: Reader,
  manifests: readonly ManifestOf[],
): Promise<(ScanRecord | null)[]> {
  if (manifests.length === 0) return [];
  const values = await reader.getMany(manifests.map((manifest) => scanKey("record", manifest)));
  return values.map((value) => readable(value, decodeScanRecord));
}

export function putScanRecord(
  transaction: Transaction,
  manifest: ManifestOf,
  record: ScanRecord,
): void {
  transaction.put(scanKey("record", manifest), encodeJson(recordVersion, record));
}

export function decodeLayerList(value: Uint8Array): LayerList {
  return decodeJson<LayerList>(value, recordVersion);
}

export function putLayerList(transaction: Transaction, image: ManifestOf, list: LayerList): void {
  transaction.put(scanKey("layers", image), encodeJson(recordVersion, list));
}

/** Runs in the transaction that deletes the manifest. The job history is swept later. */
export async function removeScanOf(transaction: Transaction, manifest: ManifestOf): Promise<void> {
  if ((await transaction.get(scanKey("record", manifest))) === null) return;
  transaction.delete(scanKey("record", manifest));
  transaction.delete(scanKey("layers", manifest));
  transaction.delete(scanKey("findings", manifest));
  transaction.put(scanKey("deleted", manifest), Buffer.alloc(0));
}
