// A ticket's expiry is a time on its supernode's clock, so it is judged by that clock and not by the
// receiver's. Skew between an agent and a supernode then neither shortens nor lengthens a ticket.

import { clockSkewMs, ticketLifeMs } from "../identity/identity.ts";

/** A ticket that lasts longer comes from another clock, or from one that has been corrected. */
const leftMsMax = ticketLifeMs + 15 * 60_000;

/**
 * Returns how long a ticket is still valid, or 0. `ownLeftMs` is the time to its expiry on this
 * node's clock. A ticket does not name its issuer, so `issuersAheadMs` says for each supernode how
 * far its clock is ahead. This node's clock stands in for one that is not known.
 */
export function ticketLeftMs(
  ownLeftMs: number,
  issuersAheadMs: readonly (number | null)[],
): number {
  let longestMs = 0;
  for (const aheadMs of issuersAheadMs.length > 0 ? issuersAheadMs : [null]) {
    const leftMs = ownLeftMs + clockSkewMs - (aheadMs ?? 0);
    if (aheadMs === null || leftMs <= leftMsMax) longestMs = Math.max(longestMs, leftMs);
  }
  return longestMs;
}
