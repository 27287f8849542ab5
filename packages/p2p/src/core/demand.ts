// Range reads. A node can ask for certain pieces first, or for only those pieces (on demand), and
// tells its neighbours so. They then make an on-demand node no offers that it would pass.

import type { Demand } from "./mesh.ts";
import type { NodeState } from "./node-state.ts";
import { noPiece } from "./picker.ts";
import { type PieceIndex, PieceSet } from "./piece-set.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

/** In a whole download, only this many pieces of a range take priority over rare ones. */
const priorityPiecesMax = 16;

/** Handles a demand of this node's own readers. */
export function onDemand({ now }: NodeState, swarm: SwarmState, demand: Demand): void {
  const { have, wanted, demanded } = swarm;
  for (const piece of piecesOf(demand)) if (!have.has(piece)) demanded.add(piece);
  const isSwitching = swarm.isOnDemand !== demand.only;
  swarm.isOnDemand = demand.only;
  if (!isSwitching) {
    if (demand.only) for (const piece of piecesOf(demand)) swarm.wantAgain(piece);
    return;
  }
  // Time spent with nothing to download is not a stall.
  swarm.progressAt = now;
  for (let piece = 0; piece < have.length; piece++) {
    if (demand.only && !demanded.has(piece)) wanted.delete(piece);
    else if (!demand.only) swarm.wantAgain(piece);
  }
}

/** Handles a neighbour's demand, and ends any backoff from its earlier passes. */
export function onPeerDemand(state: NodeState, from: Neighbour, demand: Demand): void {
  if (from.isOnDemand !== demand.only) from.demanded = null;
  from.isOnDemand = demand.only;
  for (const piece of piecesOf(demand)) {
    from.demanded ??= new PieceSet(from.have.length);
    from.demanded.add(piece);
  }
  from.passes = 0;
  from.backoffUntil = state.now;
  state.up.backoffUntil = 0;
}

/** True if an on-demand neighbour needs more stored pieces than it is being offered or sent. */
export function hasUnmetDemand({ demanded, swarm, outgoing, offered }: Neighbour): boolean {
  let unmet = -(outgoing + offered.length);
  for (const piece of demanded ?? []) {
    if (swarm.have.has(piece) && ++unmet > 0) return true;
  }
  return false;
}

/**
 * Returns a stored piece that the neighbour asked to get first, or `noPiece`. A supernode names it
 * once; if the neighbour passes, the piece is seeded like any other.
 */
export function popDemanded({ demanded, swarm }: Neighbour): PieceIndex {
  if (demanded === null || demanded.count === 0) return noPiece;
  for (const piece of demanded) {
    if (!swarm.have.has(piece)) continue;
    demanded.delete(piece);
    const at = swarm.unseeded.indexOf(piece);
    if (at >= 0) swarm.unseeded.splice(at, 1);
    return piece;
  }
  return noPiece;
}

function* piecesOf({ first, count, only }: Demand): Generator<PieceIndex> {
  const end = first + (only ? count : Math.min(count, priorityPiecesMax));
  for (let piece = first; piece < end; piece++) yield piece;
}
