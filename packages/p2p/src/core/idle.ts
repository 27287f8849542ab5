// Idle detection. A node usually has only blobs that no reader or peer needs. It then sleeps until a
// message arrives.

import { isUpToDate } from "./announcements.ts";
import type { Ms } from "./mesh.ts";
import type { NodeState } from "./node-state.ts";
import type { SwarmState } from "./swarm-state.ts";

/** Returns the time until which no tick is needed, or `now` if the node is busy. */
export function idleUntil(state: NodeState): Ms {
  const { up, now, active } = state;
  if (up.outgoing.length + up.offers > 0) return now;
  for (const swarm of active) if (!isIdle(state, swarm)) return now;
  return Number.POSITIVE_INFINITY;
}

/** Sets aside the swarms in which nothing can happen before their next event. */
export function deactivateIdle(state: NodeState): void {
  for (const swarm of state.active) {
    const mayOffer = swarm.offerAt !== Number.POSITIVE_INFINITY;
    if (mayOffer || swarm.uploadSlots + swarm.heldOffers > 0 || !isIdle(state, swarm)) continue;
    swarm.isActive = swarm.neighbours.some(({ outgoing }) => outgoing > 0);
  }
  state.active = state.active.filter(({ isActive }) => isActive);
}

/** True if nothing is left to download and no announcement is pending. */
function isIdle(state: NodeState, { incoming, isSatisfied, neighbours }: SwarmState): boolean {
  if (!isSatisfied || incoming.length > 0) return false;
  return state.options.superSeeds || neighbours.every((one) => isUpToDate(state, one));
}
