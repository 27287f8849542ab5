// Figures that the pages derive from the API's counts.

import type { ApiP2pTraffic } from "@sampan/registry/schema";

export function totalBytes(traffic: ApiP2pTraffic): number {
  return traffic.from_peers + traffic.from_supernode + traffic.from_source;
}

/** Returns 0 to 100, and 0 if `whole` is 0. */
export function percent(part: number, whole: number): number {
  return whole > 0 ? Math.min(100, Math.max(0, (100 * part) / whole)) : 0;
}

/** Read options for data that changes all the time. */
export const live = { pollWhile: (): boolean => true };
