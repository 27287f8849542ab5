// Idle detection. A node usually has only blobs that no reader or peer needs. It then sleeps until a
// message arrives.

import { isUpToDate } from "./announcements.ts";
import type { Ms } from "./mesh.ts";
import type { NodeState } from "./node-state.ts";
import type { SwarmState } from "./swarm-state.ts";

/** Returns the time until which no tick is needed, or `now` if the node is busy. */
export function idleUntil(state: NodeState): Ms {
  const { up, now, swarms } = state;
  if (up.outgoing.length + up.offers > 0) return now;
  for (const swarm of swarms.values()) if (!isIdle(state, swarm)) return now;
  return Number.POSITIVE_INFINITY;
}

/** True if nothing is left to download and no announcement is pending. */
function isIdle(state: NodeState, { incoming, isSatisfied, neighbours }: SwarmState): boolean {
  if (!isSatisfied || incoming.length > 0) return false;
  return state.options.superSeeds || neighbours.every((one) => isUpToDate(state, one));
}
