// Responds to offers that cannot be used right now. With many neighbours the offer is passed,
// because the sender soon finds another receiver. With few, the sender would repeat it (five times
// per piece among sixteen nodes), and messages cost more CPU than data. The offer is then held
// briefly, until the neighbour gets a new piece or a local slot becomes free.

import { announce, announceRest } from "./announcements.ts";
import type { Ms } from "./mesh.ts";
import { act, hasManyNeighbours, type NodeState, pieceMs } from "./node-state.ts";
import { noPiece } from "./picker.ts";
import type { PieceIndex } from "./piece-set.ts";
import {
  hasFreeSlot,
  isLeftToPeers,
  pickOnDemand,
  pickToRequest,
  request,
  runAround,
} from "./requests.ts";
import { namedPieces } from "./runs.ts";
import {
  type Neighbour,
  type Offer,
  type SwarmState,
  withOffer,
  withoutOldest,
} from "./swarm-state.ts";

/** Maximum held offers per neighbour. A correct node never has more outstanding. */
const heldMax = 4;
/** A held offer occupies one of the sender's upload slots, so it is held no longer than a piece takes. */
const holdMsMin: Ms = 100;
const holdMsMax: Ms = 500;

export function onOffer(state: NodeState, from: Neighbour, offer: Offer): void {
  const { swarm } = from;
  for (const piece of namedPieces(offer)) swarm.addHave(from, piece);
  from.isSlowToOffer = false;
  if (from.held.length === 0) from.heldSince = state.now;
  from.held = withOffer(from.held, offer);
  swarm.heldOffers += 1;
  respond(state, from);
  if (hasManyNeighbours(state, swarm) || from.held.length > heldMax) passAll(state, from);
}

/** Responds to as many held offers as possible, in order: the sender matches them by order. */
export function respond(state: NodeState, from: Neighbour): void {
  for (let offer = from.held[0]; offer !== undefined; offer = from.held[0]) {
    const piece = pickToRequest(state, from, offer.piece);
    if (piece === noPiece && !isUseless(state, from, offer.piece)) return;
    releaseOldest(from);
    if (piece === noPiece) pass(state, from);
    else request(state, from, runAround(state, from, piece, offer));
  }
}

function releaseOldest(from: Neighbour): void {
  from.held = withoutOldest(from.held);
  from.swarm.heldOffers -= 1;
}

function isUseless(state: NodeState, from: Neighbour, named: PieceIndex): boolean {
  const { have, isOnDemand, wanted } = from.swarm;
  // A held offer would delay the named ones behind it.
  if (isOnDemand) return pickOnDemand(state, from, named) === noPiece;
  return have.isFull || (named === noPiece ? isLeftToPeers(state, from) : !wanted.has(named));
}

/** Retries the held offers of all neighbours, because a download slot may be free. */
export function respondToAll(state: NodeState, swarm: SwarmState): void {
  const { have, neighbours } = swarm;
  let at = neighbours.length === 0 ? 0 : state.random.below(neighbours.length);
  for (let look = 0; look < neighbours.length && swarm.heldOffers > 0; look++) {
    if (!have.isFull && !hasFreeSlot(state, swarm)) return;
    const one = neighbours[at];
    at = at + 1 === neighbours.length ? 0 : at + 1;
    if (one !== undefined && one.held.length > 0) respond(state, one);
  }
}

export function passHeld(state: NodeState, swarm: SwarmState): void {
  if (swarm.heldOffers === 0) return;
  const holdMs = Math.min(Math.max(pieceMs(state, swarm), holdMsMin), holdMsMax);
  for (const one of swarm.neighbours) {
    if (one.held.length > 0 && state.now - one.heldSince >= holdMs) passAll(state, one);
  }
}

function passAll(state: NodeState, from: Neighbour): void {
  for (; from.held.length > 0; releaseOldest(from)) pass(state, from);
}

function pass(state: NodeState, from: Neighbour): void {
  const { peer, swarm } = from;
  // A complete sender gets no announcements, so it would otherwise keep making offers.
  if (swarm.have.isFull) announceRest(state, from);
  else if (state.down.speed.isFast) announce(state, from);
  act(state, { type: "pass", swarm: swarm.number, peer });
}
