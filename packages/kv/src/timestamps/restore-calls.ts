// How a store controls PD's safe point and timestamps during one of BR's restores.

import type { Timestamp } from "../core/index.ts";

export interface RestoreCalls {
  /** Stops the safe point where it is, and returns it. Fails with `busy` if PD refuses the barrier. */
  holdSafePoint(barrierId: string): Promise<Timestamp>;
  releaseSafePoint(barrierId: string): Promise<void>;
  /** Returns a new timestamp. It is above the given one, unless that is a day or more ahead. */
  timestampAfter(timestamp: Timestamp): Promise<Timestamp>;
}
