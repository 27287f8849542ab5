// The limits on one layer. A layer that exceeds any of them fails with a `ScanError`.

import type { ExpansionLimits } from "@sampan/oci/layers";

export interface LayerLimits extends ExpansionLimits {
  /** Tar entries of any type. */
  readonly entriesMax: number;
  /** The content of all PAX and long-name headers. */
  readonly extendedHeaderBytesMax: number;
  readonly packagesMax: number;
  /** The size of the index as JSON, without its path hashes. */
  readonly indexBytesMax: number;
  /** The time to index the layer, not counting the wait for the worker thread. */
  readonly timeoutMs: number;
  /** The JavaScript heap of the worker thread. */
  readonly heapMebibytesMax: number;
}

export const defaultLayerLimits: LayerLimits = {
  entriesMax: 1_000_000,
  extendedHeaderBytesMax: 256 * 1024 * 1024,
  packagesMax: 100_000,
  indexBytesMax: 32 * 1024 * 1024,
  expansionBytesMax: 1024 * 1024 * 1024,
  expansionRatioMax: 100,
  timeoutMs: 30 * 60_000,
  heapMebibytesMax: 256,
};
