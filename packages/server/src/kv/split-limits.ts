// Derives the sizes at which a store splits regions from its settings.

import type { SplitLimits } from "@sampan/kv/store";
import type { KvConfig } from "../config/kv-config.ts";
import { standaloneRegionBytesMax } from "../config/kv-settings.ts";

const MiB = 1024 * 1024;
/** The limit on split keys in one split. The remainder is split again. */
const splitKeysMax = 10;
/** The default for a replicated region, and its limit while a snapshot must fit in one message. */
const replicatedBytesMax = 96 * MiB;

type SplitConfig = Pick<
  KvConfig,
  "regionMaxKeys" | "regionMaxSize" | "regionSplitKeys" | "regionSplitSize"
>;

/**
 * `hasTableFiles` is null for a standalone store. The result follows it, so an upgrade needs no second
 * restart. The split size is capped at the region limit, so that lowering only the limit works.
 */
export function splitLimitsOf(
  config: SplitConfig,
  hasTableFiles: (() => boolean) | null,
): SplitLimits {
  const { regionMaxKeys, regionMaxSize, regionSplitKeys, regionSplitSize } = config;
  const cap = (): number => {
    if (hasTableFiles === null) return Infinity;
    return Math.max(replicatedBytesMax, hasTableFiles() ? (regionMaxSize ?? 0) : 0);
  };
  const bytesMax = () => Math.min(regionMaxSize ?? standaloneRegionBytesMax, cap());
  return {
    get regionBytesMax() {
      return bytesMax();
    },
    get partBytes() {
      return Math.min(regionSplitSize, bytesMax(), Math.ceil(cap() / 1.5));
    },
    regionRowsMax: regionMaxKeys,
    partRows: Math.min(regionSplitKeys, regionMaxKeys),
    splitKeysMax,
  };
}
