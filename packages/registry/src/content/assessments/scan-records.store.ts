// The stored records of a scanned manifest. They exist only while the repository has the manifest:
// a writer locks the manifest link or reads the record, and the manifest's deletion removes them.

import type { Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { LayerIndex } from "@sampan/scanner/layers";
import { byManifest, digest, empty, json, type Repair, rising, table } from "../../base/index.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { compressed } from "./compressed.store.ts";
import type { MergedSummary, ReportedFinding, Scan, ScanStatus } from "./scan-types.core.ts";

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

export interface ScanAllProgress {
  readonly execution: number;
  /** The running images come first. This is the `manifestKey` of the last one that was visited. */
  readonly afterRunning?: string;
  /** The last manifest that was visited. */
  readonly after: ManifestOf | null;
  readonly isListed: boolean;
  /** The scans that have ended, by status. */
  readonly ended: Readonly<Record<ScanStatus, number>>;
  readonly outstanding: readonly ManifestOf[];
}

/** An image whose record is unreadable counts as not scanned, so a new scan replaces it. */
export const scanRecords = table({
  prefix: ["scanning", 1],
  key: byManifest,
  value: json<ScanRecord>(),
  name: "the scan of",
  ifDamaged: "absent",
  repair: { advice: "scan the image again" },
  deletedWith: { manifest: removeScanOf },
});

export const layerLists = table({
  prefix: ["scanning", 2],
  key: byManifest,
  value: json<LayerList>(),
  name: "the scanned layers of",
  repair: forgetScan,
});

export const externalFindings = table({
  prefix: ["scanning", 3],
  key: byManifest,
  value: compressed<{ readonly findings: readonly ReportedFinding[] }>(),
  name: "the findings of",
  repair: forgetScan,
});

/** The manifest is deleted, and the sweep has not yet deleted its scan jobs. */
export const deletedScans = table({
  prefix: ["scanning", 4],
  key: byManifest,
  value: empty,
  name: "the deleted scan of",
  repair: "delete",
});

/** All repositories share the index of a layer. */
export const layerIndexes = table({
  prefix: ["scanning", 5],
  key: digest,
  value: compressed<LayerIndex>(),
  name: "the package list of the layer",
  repair: { advice: "scan an image that has the layer again" },
});

/** A running execution without this record starts again, and skips what it has scanned. */
export const scanAllProgress = table({
  prefix: ["scanning", 7],
  key: rising,
  value: json<ScanAllProgress>(),
  name: "the progress of the scan of all artifacts",
  repair: "delete",
});

async function removeScanOf(transaction: Transaction, manifest: ManifestOf): Promise<void> {
  if (!(await scanRecords.has(transaction, manifest))) return;
  for (const each of [scanRecords, layerLists, externalFindings])
    each.delete(transaction, manifest);
  deletedScans.put(transaction, manifest, true);
}

/** A summary must not outlive its report, so the image counts as not scanned again. */
async function forgetScan({ transaction }: Repair, image: ManifestOf): Promise<null> {
  await removeScanOf(transaction, image);
  return null;
}
