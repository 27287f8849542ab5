// Sends one raw scan to a region, with a limit that keeps the response small.

import { errorCode } from "@sampan/env";
import type { KvPair } from "../../proto/kvrpcpb.ts";
import type { Backoffer } from "../routing/backoffer.ts";
import type { KeyScope, RegionSlice } from "../routing/by-region.ts";
import { scanBounds } from "../routing/scan-requests.ts";
import { checkedPairs } from "./raw-requests.ts";

export interface RawScan {
  readonly slice: RegionSlice;
  /** The request may ask for fewer entries. */
  readonly wanted: number;
  readonly reverse?: boolean;
  readonly keyOnly?: boolean;
  readonly cf?: string;
}

/** Returns null if the scan must be repeated. With `isComplete`, the slice has no more entries. */
export async function scanRawRegion(
  { cluster, space }: KeyScope,
  { slice, wanted, reverse = false, keyOnly = false, cf = "" }: RawScan,
  backoffer: Backoffer,
): Promise<{ readonly pairs: readonly KvPair[]; readonly isComplete: boolean } | null> {
  const { startKey, endKey } = scanBounds(slice, reverse);
  const limit = cluster.scans.limit(wanted, keyOnly);
  const value = { startKey, endKey, limit, reverse, keyOnly, cf };
  const command = { type: "rawScan", value } as const;
  try {
    const response = await cluster.command(space, slice.region, command, backoffer);
    if (response === null) return null;
    const pairs = checkedPairs(response.kvs);
    cluster.scans.observe(pairs, keyOnly);
    return { pairs, isComplete: pairs.length < limit };
  } catch (error) {
    if (errorCode(error) === "too-large" && cluster.scans.shrink(limit, keyOnly)) return null;
    throw error;
  }
}
