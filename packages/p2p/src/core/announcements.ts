// Sends `have` messages. A message on its own costs a system call and wakes the peer, so new pieces
// are announced together with an offer or a request where possible.

import type { Ms } from "./mesh.ts";
import { act, hasManyNeighbours, type NodeState, pieceMs } from "./node-state.ts";
import type { PieceIndex } from "./piece-set.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

/** The time after which a neighbour gets an announcement on its own. */
const announceMs = 500;
/** Among few agents, another message usually comes before this time. */
const smallSwarmAnnounceMs = 1_500;
/** Among many agents, the delay is this many piece times, so that messages do not outnumber pieces. */
const announcePieces = 8;
const announceMsMax = 10_000;
const scansPerDelay = 16;

/** Announces the pieces acquired since the last announcement to this neighbour. */
export function announce(state: NodeState, to: Neighbour): void {
  if (!isUpToDate(state, to)) announceRest(state, to);
}

/** Like `announce`, but also to a complete neighbour. */
export function announceRest(state: NodeState, to: Neighbour): void {
  const { acquired, number } = to.swarm;
  if (to.announced === acquired.length) return;
  const pieces = acquired.slice(to.announced);
  to.announced = acquired.length;
  to.announcedAt = state.now;
  act(state, { type: "have", swarm: number, peers: [to.peer], pieces });
}

/** An on-demand node announces at once: its neighbours want the piece too, or keep offering it. */
export function announceToAll(state: NodeState, swarm: SwarmState): void {
  for (const to of swarm.neighbours) announce(state, to);
}

/** Announces a new piece to the neighbours that lack it, and may be holding an offer until there is one. */
export function announceToWaiting(state: NodeState, swarm: SwarmState, piece: PieceIndex): void {
  for (const to of swarm.neighbours)
    if (to.offered.length > 0 && !to.have.has(piece)) announce(state, to);
}

export function announceOverdue(state: NodeState, swarm: SwarmState): void {
  if (state.now < swarm.announceAt) return;
  const agentMs = agentDelayMs(state, swarm);
  swarm.announceAt = state.now + agentMs / scansPerDelay;
  for (const to of swarm.neighbours) {
    if (state.now - to.announcedAt >= (to.isSupernode ? announceMs : agentMs)) announce(state, to);
  }
}

function agentDelayMs(state: NodeState, swarm: SwarmState): Ms {
  if (swarm.have.isFull) return announceMs;
  if (!hasManyNeighbours(state, swarm)) return smallSwarmAnnounceMs;
  return Math.min(Math.max(announcePieces * pieceMs(state, swarm), announceMs), announceMsMax);
}

/** Returns true if the neighbour needs no further announcement. */
export function isUpToDate(state: NodeState, to: Neighbour): boolean {
  const { announced, have, isSupernode, swarm } = to;
  if (announced === swarm.acquired.length) return true;
  // A complete supernode decides about second copies from them. It has too many peers in a large swarm.
  const isInterested =
    swarm.isOnDemand || !have.isFull || (isSupernode && !hasManyNeighbours(state, swarm));
  return !isInterested;
}
