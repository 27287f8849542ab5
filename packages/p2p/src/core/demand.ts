// Range reads. A node can ask for certain pieces first, or for only those pieces (on demand), and
// tells its neighbours so. They then make an on-demand node no offers that it would pass.
//
// Nodes that start the same image want the same pieces at the same time, and a supernode should send
// each only once. It names a piece that no node has, and offers it to no other node while it is on its
// way. After that it offers second copies, which a node declines for a while if a neighbour has the
// piece or is about to. Only the receiver knows that, so a node without peers never waits.
//
// A peer also sends a piece to one node at a time. Nodes that shared its uplink would finish together
// and ask it for the next piece together, so none of them would ever supply another.

import type { Demand, Ms } from "./mesh.ts";
import type { NodeState } from "./node-state.ts";
import { noPiece } from "./picker.ts";
import type { PieceIndex } from "./piece-set.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

/** In a whole download, only this many pieces of a range take priority over rare ones. */
const priorityPiecesMax = 16;
/** The time for a neighbour that has received a piece to verify, store and announce it. */
const announcementMs = 100;
/** Another node gets this long to pass a piece on, plus the piece's time at 32 Mbit/s. */
const peerMsMin = 250;
const peerBytesPerMs = 4_000;
/** An offer to a node that wants no more pieces than this is taken to be for all of them. */
const fewPieces = 4;

/** Returns how long an on-demand node waits for one sender before it takes a piece from another. */
export function patienceMs({ pieceBytes }: SwarmState): Ms {
  return peerMsMin + pieceBytes / peerBytesPerMs;
}

/** Handles a demand of this node's own readers. */
export function onDemand({ now }: NodeState, swarm: SwarmState, demand: Demand): void {
  const { have, wanted, demanded } = swarm;
  // Time spent with nothing to download is not a stall.
  if (swarm.isSatisfied) swarm.progressAt = now;
  for (const piece of piecesOf(demand)) if (!have.has(piece)) demanded.add(piece);
  const isSwitching = swarm.isOnDemand !== demand.only;
  swarm.isOnDemand = demand.only;
  if (!isSwitching) {
    if (demand.only) for (const piece of piecesOf(demand)) swarm.wantAgain(piece);
    return;
  }
  swarm.progressAt = now;
  swarm.seekAt = now;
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
    from.demanded ??= new Set();
    from.demanded.add(piece);
  }
  if (!demand.only) from.swarm.asking.delete(from);
  else if (demand.count > 0) from.swarm.asking.add(from);
  endBackoff(state, from);
}

/** Lets the neighbours that asked for a newly stored piece have it at once. */
export function offerToAsking(state: NodeState, swarm: SwarmState, piece: PieceIndex): void {
  for (const one of swarm.asking) if (one.demanded?.has(piece)) endBackoff(state, one);
}

function endBackoff({ now, up }: NodeState, of: Neighbour): void {
  of.passes = 0;
  of.backoffUntil = now;
  up.backoffUntil = 0;
}

/** The on-demand neighbour that each piece is being offered or sent to, unless that takes too long. */
export function piecesUnderWay(
  { now, options, up }: NodeState,
  swarm: SwarmState,
): Map<PieceIndex, Neighbour> {
  const since = now - patienceMs(swarm);
  const receivers = new Map<PieceIndex, Neighbour>();
  for (const one of swarm.asking) {
    if (one.offeredAt <= since) continue;
    for (const { piece } of one.offered) {
      if (piece !== noPiece) receivers.set(piece, one);
      else if (!options.superSeeds && one.demanded !== null && one.demanded.size <= fewPieces) {
        for (const demanded of one.demanded) receivers.set(demanded, one);
      }
    }
  }
  for (const { pieces, sentAt, to } of up.outgoing) {
    if (to.swarm !== swarm || !to.isOnDemand || sentAt <= since) continue;
    for (const piece of pieces) receivers.set(piece, to);
  }
  return receivers;
}

/** True if an on-demand neighbour may get more stored pieces than it is being offered or sent. */
export function hasUnmetDemand(
  { options }: NodeState,
  to: Neighbour,
  underWay: ReadonlyMap<PieceIndex, Neighbour>,
): boolean {
  const { demanded, swarm, outgoing, offered } = to;
  let unmet = -(outgoing + offered.length);
  for (const piece of demanded ?? []) {
    // A supernode's second copies are for nodes that no peer supplies, so they do not take turns.
    const isSecondCopy = options.superSeeds && swarm.availability[piece] !== 0;
    const isDue = isSecondCopy || (underWay.get(piece) ?? to) === to;
    if (swarm.have.has(piece) && isDue && ++unmet > 0) return true;
  }
  return false;
}

/** Returns a piece that an on-demand neighbour asked for and no node has or is getting, or `noPiece`. */
export function pickFirstCopy(state: NodeState, { demanded, swarm }: Neighbour): PieceIndex {
  const underWay = piecesUnderWay(state, swarm);
  for (const piece of demanded ?? []) {
    if (!swarm.have.has(piece) || swarm.availability[piece] !== 0 || underWay.has(piece)) continue;
    removeUnseeded(swarm, piece);
    return piece;
  }
  return noPiece;
}

/**
 * Picks the piece that an on-demand node takes from an offer, or `noPiece`. The one that a reader is
 * waiting for comes first.
 */
export function pickDemanded({ now }: NodeState, from: Neighbour, named: PieceIndex): PieceIndex {
  const { swarm } = from;
  const suits = (piece: PieceIndex): boolean => {
    if (!swarm.wanted.has(piece) || !from.have.has(piece)) return false;
    return !from.isSupernode || !isLeftToPeers(swarm, piece, { now, isNamed: piece === named });
  };
  if (named !== noPiece) return suits(named) ? named : noPiece;
  if (swarm.urgent >= 0 && suits(swarm.urgent)) return swarm.urgent;
  for (const piece of swarm.demanded) if (suits(piece)) return piece;
  return noPiece;
}

function isLeftToPeers(
  swarm: SwarmState,
  piece: PieceIndex,
  { now, isNamed }: { readonly now: Ms; readonly isNamed: boolean },
): boolean {
  const peers = swarm.neighbours.filter(
    (one) => !one.isSupernode && !one.isSlowToOffer && one.failures === 0,
  );
  const holders = peers.filter((one) => one.have.has(piece));
  const isAwaited = !isNamed && peers.some((one) => one.isOnDemand && one.demanded?.has(piece));
  if (holders.length === 0 && !isAwaited) return false;
  const since = swarm.deferredAt.get(piece) ?? now;
  swarm.deferredAt.set(piece, since);
  if (now - since < (holders.length > 0 ? patienceMs(swarm) : announcementMs)) return true;
  for (const one of holders) one.isSlowToOffer = true;
  return false;
}

/**
 * Returns a stored piece that the neighbour asked to get first, or `noPiece`. A supernode names it
 * once; if the neighbour passes, the piece is seeded like any other.
 */
export function popDemanded({ demanded, swarm }: Neighbour): PieceIndex {
  if (demanded === null) return noPiece;
  for (const piece of demanded) {
    if (!swarm.have.has(piece)) continue;
    demanded.delete(piece);
    removeUnseeded(swarm, piece);
    return piece;
  }
  return noPiece;
}

function removeUnseeded({ unseeded }: SwarmState, piece: PieceIndex): void {
  const at = unseeded.indexOf(piece);
  if (at >= 0) unseeded.splice(at, 1);
}

function* piecesOf({ first, count, only }: Demand): Generator<PieceIndex> {
  const end = first + (only ? count : Math.min(count, priorityPiecesMax));
  for (let piece = first; piece < end; piece++) yield piece;
}
