// Checks that a scan starts in the region that it was sent to. A store may cut a scan short where it
// leaves the region, because clients continue from that boundary. They never return to keys that come
// before the region, so clipping those would skip them silently.

import type { Key } from "../../core/index.ts";
import { APIVersion, type ScanRequest } from "../../proto/kvrpcpb.ts";
import { type KeyRange, keyOutside, requestedRange } from "./region-guard.ts";

type Scan = Pick<ScanRequest, "context" | "endKey" | "reverse" | "startKey">;

/** In API V2, a key starts with a mode byte and a keyspace ID. */
const keyspacePrefixBytes = 4;

export const unboundedReason =
  "a reverse scan without an upper bound was sent to a region that is not the last one, " +
  "and would skip keys; give the scan an upper bound";

/**
 * Returns null if the scan starts in the region, or else a key for the region error, after which the
 * client looks the region up again. The result "unbounded" needs a final error instead: client-go and
 * client-rust's raw client cannot find the last region, and would only repeat the request.
 */
export function checkScanStart(region: KeyRange, scan: Scan): Key | "unbounded" | null {
  const lower = scan.reverse ? scan.endKey : scan.startKey;
  const upper = scan.reverse ? scan.startKey : scan.endKey;
  const hasUpper = upper.length > 0;
  // A batch scan of client-rust may include an empty range at the region's end.
  if (hasUpper && Buffer.compare(lower, upper) >= 0) return null;
  const { start, end } = region;
  if (!scan.reverse) {
    const isPast = end !== null && Buffer.compare(lower, end) >= 0;
    return isPast || Buffer.compare(lower, start) < 0 ? lower : null;
  }
  if (hasUpper && Buffer.compare(upper, start) <= 0) return lower;
  if (end === null || (hasUpper && Buffer.compare(upper, end) <= 0)) return null;
  const isKeyspaceEnd =
    scan.context?.apiVersion === APIVersion.v2 && upper.length === keyspacePrefixBytes;
  return hasUpper && !isKeyspaceEnd ? end : "unbounded";
}

/**
 * As in TiKV, a transactional scan that names an end must also end in the region. Returns null if it
 * does, or else a key for the region error.
 */
export function checkScanEnd(region: KeyRange, { startKey, endKey, reverse }: Scan): Key | null {
  if (endKey.length === 0) return null;
  const range = reverse ? requestedRange(endKey, startKey) : requestedRange(startKey, endKey);
  return keyOutside(region, range);
}
