// Download scheduling: chooses the piece to request from an offer, and handles pieces that are late,
// duplicated or never sent.

import { backoffMs } from "@sampan/env/backoff";
import { announce } from "./announcements.ts";
import { patienceMs, pickDemanded } from "./demand.ts";
import { flowsFor, flowsFull } from "./fan-out.ts";
import type { Ms, PieceRun } from "./mesh.ts";
import { act, type NodeState, pieceMs } from "./node-state.ts";
import { noPiece, pickPiece } from "./picker.ts";
import type { PieceIndex } from "./piece-set.ts";
import { countField } from "./runs.ts";
import type { Neighbour, Offer, PieceRequest, SwarmState } from "./swarm-state.ts";

/** A piece is late if it takes this many times the recent average. */
const lateFactor = 4;
const lateMsMin = 250;
/** Before the first sample, a piece is late if it is slower than 64 kB/s. */
const byteMsFirst = 1 / 64;
/** Extra pieces in flight per piece delivered. A new peer starts with one, a supernode with two. */
const trustPerPiece = 2;
/** A peer that has delivered nothing holds a slot only this long, since a node starts with two. */
const newPeerSlotMs = 250;
/** A piece is cancelled after this multiple of the time that made it late. */
const giveUpFactor = 4;
/** Minimum time before cancelling, to tolerate a busy node. */
const giveUpMsMin = 2_000;
/** For a peer that failed to send a piece. */
const snubBackoff = { firstMs: 1_000, maxMs: 64_000 };
/** This many named pieces need no free slot, because the whole swarm is waiting for them. */
const firstCopiesMin = 2;
/** In endgame mode, a piece is requested again after this multiple of the average time. */
const duplicateFactor = 2;
/** This many flows nearly fill a link. */
const busyFlows = 4;

export function request(state: NodeState, from: Neighbour, { first, count }: PieceRun): void {
  const { swarm, peer } = from;
  const last = first + count - 1;
  for (let piece = first; piece <= last; piece++) {
    swarm.addRequest(piece, from, state.now, piece === last);
  }
  swarm.downloadSlots += 1;
  state.down.expected += 1;
  if (!from.isSupernode) announce(state, from);
  act(state, { type: "take", swarm: swarm.number, peer, piece: first, ...countField(count) });
}

/**
 * Extends the picked piece by adjacent ones that are needed, as far as the offer, the download rate
 * and the trust in the neighbour allow. A named run is only shortened at its end.
 */
export function runAround(
  state: NodeState,
  from: Neighbour,
  piece: PieceIndex,
  offer: Offer,
): PieceRun {
  const { wanted } = from.swarm;
  // A sender aborts a whole run if it has lost one of its pieces.
  if (offer.count === 1 || from.failures > 0) return { first: piece, count: 1 };
  const trusted = earnedBy(from) + 1 - from.incoming;
  const countMax = Math.min(offer.count, trusted, state.down.rate.runPieces(from.swarm, state.now));
  const fits = (at: PieceIndex) =>
    at >= 0 && at < wanted.length && wanted.has(at) && from.have.has(at);
  let first = piece;
  let count = 1;
  for (; count < countMax && offer.piece === noPiece && fits(first - 1); count++) first -= 1;
  while (count < countMax && fits(first + count)) count++;
  return { first, count };
}

/** Returns true if the piece was requested in a run whose next piece is still expected. */
export function isRunContinued(
  swarm: SwarmState,
  piece: PieceIndex,
  from: Neighbour | null,
): boolean {
  const find = (at: PieceIndex) =>
    swarm.incoming.find((one) => one.piece === at && one.from === from);
  return find(piece)?.endsRun === false && find(piece + 1) !== undefined;
}

function earnedBy({ credit, isSupernode }: Neighbour): number {
  return credit.delivered * trustPerPiece + (isSupernode ? 1 : 0);
}

/** Returns true if a download slot is free. */
export function hasFreeSlot({ down }: NodeState, { downloadSlots, have }: SwarmState): boolean {
  return !have.isFull && downloadSlots < flowsFor(have.count) && down.expected < flowsFull;
}

/**
 * Picks the piece to request from an offer. `named` is `noPiece` if the offer allows any piece.
 * Returns `noPiece` if nothing should be requested now.
 */
export function pickToRequest(state: NodeState, from: Neighbour, named: PieceIndex): PieceIndex {
  const { random } = state;
  const { swarm } = from;
  const needsSlot = named === noPiece || !from.isSupernode || from.incoming >= firstCopiesMin;
  if ((needsSlot && !hasFreeSlot(state, swarm)) || from.incoming > earnedBy(from)) return noPiece;
  if (state.now < from.snubbedUntil || isLate(from)) return noPiece;
  if (swarm.isOnDemand) return pickOnDemand(state, from, named);
  if (named !== noPiece) return swarm.wanted.has(named) ? named : noPiece;
  const piece = pickPiece(swarm, from, random);
  return piece === noPiece && swarm.wanted.count === 0 ? pickDuplicate(state, from) : piece;
}

/** Like `pickToRequest`, whether or not a slot is free. Every range has an endgame, so it starts late. */
export function pickOnDemand(state: NodeState, from: Neighbour, named: PieceIndex): PieceIndex {
  const piece = pickDemanded(state, from, named);
  if (piece !== noPiece || named !== noPiece) return piece;
  const { swarm } = from;
  const usualMs = pieceMs(state, swarm);
  const since = state.now - Math.max(patienceMs(swarm), lateFactor * usualMs);
  const isComing = (sought: PieceIndex): boolean =>
    swarm.incoming.some(
      (one) => one.piece === sought && (one.from === from || one.requestedAt > since),
    );
  const overdue = swarm.incoming.find((one) => from.have.has(one.piece) && !isComing(one.piece));
  return overdue?.piece ?? noPiece;
}

/**
 * Endgame mode: every missing piece is in flight, so the oldest is also requested from this
 * neighbour. There is no wait if its current sender has never delivered.
 */
function pickDuplicate(state: NodeState, from: Neighbour): PieceIndex {
  const { down, now } = state;
  const { incoming } = from.swarm;
  // While other layers keep the link busy, a duplicate would only take bandwidth from them.
  if (down.expected - from.swarm.downloadSlots >= busyFlows) return noPiece;
  const duplicateAfterMs = duplicateFactor * down.byteMs * from.swarm.pieceBytes;
  let best = noPiece;
  let oldest = now;
  for (const { piece, requestedAt } of incoming) {
    if (requestedAt >= oldest || !from.have.has(piece)) continue;
    const isComing = incoming.some(
      (one) =>
        one.piece === piece &&
        (one.from === from ||
          (one.from.credit.delivered > 0 && now - one.requestedAt < duplicateAfterMs)),
    );
    if (isComing) continue;
    best = piece;
    oldest = requestedAt;
  }
  return best;
}

/**
 * Records a stored piece and cancels duplicate requests. Returns false if it was already stored.
 */
export function onStored(
  state: NodeState,
  swarm: SwarmState,
  piece: PieceIndex,
  from: Neighbour | null,
): boolean {
  const { down, now } = state;
  if (!swarm.acquire(piece, now)) return false;
  const fromPeer = from === null ? null : endRequest(state, swarm, piece, from);
  if (fromPeer !== null) {
    const byteMs = (now - fromPeer.requestedAt) / swarm.pieceBytes;
    down.rate.add(swarm.pieceBytes, now);
    if (fromPeer.endsRun) down.byteMs += (byteMs - down.byteMs) / (down.byteMs === 0 ? 1 : 8);
    fromPeer.from.credit.delivered += 1;
    fromPeer.from.failures = 0;
    fromPeer.from.snubbedUntil = 0;
  }
  for (const { from: other } of swarm.incoming.filter((one) => one.piece === piece)) {
    endRequest(state, swarm, piece, other);
    act(state, { type: "cancel", swarm: swarm.number, peer: other.peer, piece });
  }
  return true;
}

function isLate(from: Neighbour): boolean {
  return from.incoming > 0 && from.swarm.incoming.some((one) => one.from === from && one.isLate);
}

/** Backs off from a peer. Lateness does not prove malice, so it is not banned. */
export function snub(from: Neighbour, now: Ms): void {
  if (now < from.snubbedUntil) return;
  from.snubbedUntil = now + backoffMs(snubBackoff, from.failures);
  from.failures += 1;
}

/** Removes an in-flight piece and frees its slot, whatever the outcome. */
export function endRequest(
  state: NodeState,
  swarm: SwarmState,
  piece: PieceIndex,
  from: Neighbour,
): PieceRequest | null {
  const found = swarm.removeRequest(piece, from);
  if (found !== null) freeSlot(state, found);
  return found;
}

function freeSlot({ down }: NodeState, one: PieceRequest): void {
  if (!one.hasSlot) return;
  one.hasSlot = false;
  one.from.swarm.downloadSlots -= 1;
  down.expected -= 1;
}

/** Handles a piece that has arrived but cannot be verified yet. */
export function onUnverified(state: NodeState, from: Neighbour, piece: PieceIndex): void {
  const found = from.swarm.incoming.find((one) => one.piece === piece && one.from === from);
  if (found === undefined) return;
  found.isUnverified = true;
  freeSlot(state, found);
}

/** Marks the pieces expected from a departed neighbour as needed again. */
export function releaseRequests(state: NodeState, gone: Neighbour): void {
  const { incoming } = gone.swarm;
  for (const { piece } of incoming.filter(({ from }) => from === gone)) {
    endRequest(state, gone.swarm, piece, gone);
  }
}

/** Marks late pieces, so that other peers may send them, and cancels very late ones. */
export function expireRequests(state: NodeState, swarm: SwarmState): void {
  const { down, now } = state;
  const typicalMs = (down.byteMs === 0 ? byteMsFirst / lateFactor : down.byteMs) * swarm.pieceBytes;
  const lateMs = Math.max(lateMsMin, lateFactor * typicalMs);
  const giveUpMs = Math.max(giveUpMsMin, giveUpFactor * lateMs);
  const givenUp: PieceRequest[] = [];
  for (const one of swarm.incoming) {
    if (one.isUnverified) continue;
    const waitedMs = now - one.requestedAt;
    if (waitedMs > newPeerSlotMs && one.from.credit.delivered === 0) freeSlot(state, one);
    if (waitedMs < lateMs) continue;
    if (!one.isLate) {
      one.isLate = true;
      freeSlot(state, one);
      swarm.wantAgain(one.piece);
    }
    if (waitedMs >= giveUpMs) givenUp.push(one);
  }
  for (const { piece, from } of givenUp) {
    endRequest(state, swarm, piece, from);
    snub(from, now);
    act(state, { type: "cancel", swarm: swarm.number, peer: from.peer, piece });
  }
}
