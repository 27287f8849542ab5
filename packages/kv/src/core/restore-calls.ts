// What a store asks of PD during one of BR's restores.

import type { Timestamp } from "./timestamp.ts";

/**
 * The GC barriers of a log restore. They never expire, because BR may resume at any time, and then
 * does not repeat the deletions that it has already sent.
 */
export const logRestoreBarriers = {
  /** It stands from the first `Apply` to `ClearFiles`. */
  files: "br-restore-point",
  /** It stands while `gc.ratio-threshold` is negative. BR ignores a failure to set that. */
  setting: "br-gc-ratio-threshold",
} as const;

export function isLogRestoreBarrier(id: string): boolean {
  return id === logRestoreBarriers.files || id === logRestoreBarriers.setting;
}

export interface RestoreCalls {
  /** Stops the safe point where it is, and returns it. Fails with `busy` if PD refuses the barrier. */
  holdSafePoint(barrierId: string): Promise<Timestamp>;
  releaseSafePoint(barrierId: string): Promise<void>;
  /** Returns a new timestamp. It is above the given one, unless that is a day or more ahead. */
  timestampAfter(timestamp: Timestamp): Promise<Timestamp>;
}
