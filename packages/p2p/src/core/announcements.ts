// Sends `have` messages. A message on its own costs a system call and wakes the peer, so new pieces
// are announced together with an offer or a request where possible.

import { act, hasManyNeighbours, type NodeState } from "./node-state.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

/** The time after which a neighbour gets an announcement on its own. */
const announceMs = 500;
/** Among few agents, another message usually comes before this time. */
const smallSwarmAnnounceMs = 1_500;

/** Announces the pieces acquired since the last announcement to this neighbour. */
export function announce(state: NodeState, to: Neighbour): void {
  const { acquired, number } = to.swarm;
  if (isUpToDate(state, to)) return;
  const pieces = acquired.slice(to.announced);
  to.announced = acquired.length;
  to.announcedAt = state.now;
  act(state, { type: "have", swarm: number, peers: [to.peer], pieces });
}

/** An on-demand node announces at once: its neighbours want the piece too, or keep offering it. */
export function announceToAll(state: NodeState, swarm: SwarmState): void {
  for (const to of swarm.neighbours) announce(state, to);
}

export function announceOverdue(state: NodeState, swarm: SwarmState): void {
  const mayWait = !swarm.have.isFull && !hasManyNeighbours(state, swarm);
  for (const to of swarm.neighbours) {
    const delayMs = mayWait && !to.isSupernode ? smallSwarmAnnounceMs : announceMs;
    if (state.now - to.announcedAt >= delayMs) announce(state, to);
  }
}

/** Returns true if the neighbour needs no further announcement. */
export function isUpToDate(state: NodeState, to: Neighbour): boolean {
  const { announced, have, isSupernode, swarm } = to;
  // A complete supernode decides about second copies from them. It has too many peers in a large swarm.
  const isInterested =
    swarm.isOnDemand || !have.isFull || (isSupernode && !hasManyNeighbours(state, swarm));
  return announced === swarm.acquired.length || !isInterested;
}
