// Download scheduling: chooses the piece to request from an offer, and handles pieces that are late,
// duplicated or never sent.

import { backoffMs } from "@sampan/env/backoff";
import { announce } from "./announcements.ts";
import { patienceMs, pickDemanded } from "./demand.ts";
import { flowsFor, flowsFull } from "./fan-out.ts";
import type { Ms, PieceRun } from "./mesh.ts";
import { act, type NodeState, pieceMs, requestMs } from "./node-state.ts";
import { noPiece, pickPiece } from "./picker.ts";
import type { PieceIndex } from "./piece-set.ts";
import { isQuick, pathBytes, runPieces, type Sample } from "./run-length.ts";
import { countField, piecesOf, restOfBlock, runBytesMax } from "./runs.ts";
import type { Neighbour, Offer, PieceRequest, SwarmState } from "./swarm-state.ts";

/** A piece is late if it takes this many times the recent average. */
const lateFactor = 4;
const lateMsMin = 250;
/** Before the first sample, a piece is late if it is slower than 64 kB/s. */
const byteMsFirst = 1 / 64;
/** Extra open requests for each one served. A new peer starts with one, a supernode with two. */
const trustPerRequest = 2;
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
/** Agents get the time of this many requests to supply the next run, which may be several hops away. */
const peerHops = 16;
const peersMsMax = 4_000;
/** This many flows nearly fill a link. */
const busyFlows = 4;
/**
 * Slots count requests, so this limits the memory of long runs while the disk lags behind. A smaller
 * window leaves a fast or distant link idle.
 */
const windowBytes = 8 * runBytesMax;

export function request(state: NodeState, from: Neighbour, { first, count }: PieceRun): void {
  const { swarm, peer } = from;
  const pieces = new Set(piecesOf({ first, count }));
  const bytes = count * swarm.pieceBytes;
  for (const piece of pieces) swarm.wanted.delete(piece);
  swarm.incoming.push({
    pieces,
    bytes,
    from,
    requestedAt: state.now,
    hasSlot: true,
    isLate: false,
    isUnverified: false,
  });
  from.incoming += 1;
  state.down.expectedBytes += bytes;
  swarm.downloadSlots += 1;
  state.down.expected += 1;
  if (!from.isSupernode) announce(state, from);
  act(state, { type: "take", swarm: swarm.number, peer, piece: first, ...countField(count) });
}

/**
 * Extends the picked piece by adjacent ones that are needed, as far as the offer and the link's speed
 * allow. A named run is only shortened at its end.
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
  const isNamed = offer.piece !== noPiece;
  const block = Math.min(
    runPieces(state.down.speed, from, state.now),
    isNamed ? Infinity : offer.count,
  );
  const endMax = piece + Math.min(restOfBlock(piece, block), offer.count);
  const fits = (at: PieceIndex): boolean => wanted.has(at) && from.have.has(at);
  let first = piece;
  let end = piece + 1;
  while (!isNamed && first % block > 0 && fits(first - 1)) first--;
  while (end < endMax && fits(end)) end++;
  return { first, count: end - first };
}

function earnedBy({ credit, isSupernode }: Neighbour): number {
  return credit.delivered * trustPerRequest + (isSupernode ? 1 : 0);
}

/** Returns true if a download slot is free. */
export function hasFreeSlot(
  { down }: NodeState,
  { downloadSlots, have, pieceBytes }: SwarmState,
): boolean {
  // A slow link needs all its flows, however large the pieces are.
  const bytesMax = Math.max(windowBytes, down.speed.isFast ? 0 : flowsFull * pieceBytes);
  if (have.isFull || down.expectedBytes >= bytesMax) return false;
  return downloadSlots < flowsFor(have.count) && down.expected < flowsFull;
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
  if (isLeftToPeers(state, from)) return noPiece;
  const piece = pickPiece(swarm, from, random);
  return piece === noPiece && swarm.wanted.count === 0 ? pickDuplicate(state, from) : piece;
}

/** Returns true if the node declines this supernode's second copies, as agents supply the blob quickly. */
export function isLeftToPeers(
  { down, now }: NodeState,
  { isSupernode, swarm }: Neighbour,
): boolean {
  const isSupplied = now - swarm.suppliedAt < Math.min(peerHops * down.usual.ms, peersMsMax);
  return isSupernode && isSupplied && down.speed.isFast && swarm.neighbours.length > 1;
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
      (one) => one.pieces.has(sought) && (one.from === from || one.requestedAt > since),
    );
  const expected = swarm.incoming.flatMap(({ pieces }) => [...pieces]);
  return expected.find((one) => from.have.has(one) && !isComing(one)) ?? noPiece;
}

/**
 * Endgame mode: every missing piece is in flight, so the oldest is also requested from this
 * neighbour. There is no wait if its current sender has never delivered. A run costs too much to
 * request twice before it is late.
 */
function pickDuplicate(state: NodeState, from: Neighbour): PieceIndex {
  const { down, now } = state;
  const { incoming } = from.swarm;
  // While other layers keep the link busy, a duplicate would only take bandwidth from them.
  if (down.expected - from.swarm.downloadSlots >= busyFlows) return noPiece;
  const duplicateAfterMs = duplicateFactor * pieceMs(state, from.swarm);
  let best = noPiece;
  let oldest = now;
  for (const { pieces, requestedAt } of incoming) {
    const [piece = noPiece] = pieces;
    if (pieces.size > 1 || requestedAt >= oldest || !from.have.has(piece)) continue;
    const isComing = incoming.some(
      (one) =>
        one.pieces.has(piece) &&
        (one.from === from ||
          (one.from.credit.delivered > 0 && now - one.requestedAt < duplicateAfterMs)),
    );
    if (isComing) continue;
    best = piece;
    oldest = requestedAt;
  }
  return best;
}

/** Ends the requests for pieces that have been stored, and cancels duplicate ones. */
export function onStored(
  state: NodeState,
  swarm: SwarmState,
  pieces: readonly PieceIndex[],
  { from, waitedMs }: { readonly from: Neighbour | null; readonly waitedMs: Ms | undefined },
): void {
  for (const one of [...swarm.incoming]) {
    const stored = pieces.filter((piece) => one.pieces.delete(piece));
    if (stored.length === 0) continue;
    if (one.pieces.size === 0) closeRequest(state, one);
    if (one.from === from)
      measure(state, one, { bytes: stored.length * swarm.pieceBytes, waitedMs });
    else cancel(state, one.from, stored);
  }
}

function measure({ down, now, up }: NodeState, served: PieceRequest, sample: Sample): void {
  const { bytes, from, pieces, requestedAt } = served;
  const { speed, usual } = down;
  speed.add(sample.bytes, now);
  speed.judge(sample);
  if (isQuick(sample)) {
    // Most links are symmetric, so the node passes the run on as it is.
    up.speed.assume(sample.bytes);
    if (!from.isSupernode) from.swarm.suppliedAt = now;
  }
  from.credit.pathBytes = pathBytes(sample);
  from.failures = 0;
  from.snubbedUntil = 0;
  if (pieces.size > 0) return;
  from.credit.delivered += 1;
  const share = usual.ms === 0 ? 1 : 1 / 8;
  usual.ms += (now - requestedAt - usual.ms) * share;
  usual.bytes += (bytes - usual.bytes) * share;
}

function cancel(state: NodeState, { peer, swarm }: Neighbour, pieces: Iterable<PieceIndex>): void {
  for (const piece of pieces) act(state, { type: "cancel", swarm: swarm.number, peer, piece });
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

function findRequest(from: Neighbour, piece: PieceIndex): PieceRequest | undefined {
  return from.swarm.incoming.find((one) => one.from === from && one.pieces.has(piece));
}

/** Handles a piece that the neighbour will not deliver. Returns false if it was not expected. */
export function onFailed(state: NodeState, from: Neighbour, piece: PieceIndex): boolean {
  const found = findRequest(from, piece);
  if (found === undefined) return false;
  found.pieces.delete(piece);
  from.swarm.wantAgain(piece);
  if (found.pieces.size === 0) closeRequest(state, found);
  return true;
}

/** Its remaining pieces are needed again, unless another peer is sending them. */
function closeRequest(state: NodeState, one: PieceRequest): void {
  const { swarm } = one.from;
  swarm.incoming.splice(swarm.incoming.indexOf(one), 1);
  one.from.incoming -= 1;
  freeSlot(state, one);
  for (const piece of one.pieces) swarm.wantAgain(piece);
}

function freeSlot({ down }: NodeState, one: PieceRequest): void {
  if (!one.hasSlot) return;
  one.hasSlot = false;
  one.from.swarm.downloadSlots -= 1;
  down.expected -= 1;
  down.expectedBytes -= one.bytes;
}

/** Handles a piece that has arrived but cannot be verified yet. */
export function onUnverified(state: NodeState, from: Neighbour, piece: PieceIndex): void {
  const found = findRequest(from, piece);
  if (found === undefined) return;
  found.isUnverified = true;
  freeSlot(state, found);
}

/** Marks the pieces expected from a departed neighbour as needed again. */
export function releaseRequests(state: NodeState, gone: Neighbour): void {
  const { incoming } = gone.swarm;
  for (const one of incoming.filter(({ from }) => from === gone)) closeRequest(state, one);
}

/** Marks late pieces, so that other peers may send them, and cancels very late ones. */
export function expireRequests(state: NodeState, swarm: SwarmState): void {
  const { now } = state;
  const givenUp: PieceRequest[] = [];
  for (const one of swarm.incoming) {
    if (one.isUnverified) continue;
    const waitedMs = now - one.requestedAt;
    if (waitedMs > newPeerSlotMs && one.from.credit.delivered === 0) freeSlot(state, one);
    const lateMs = Math.max(
      lateMsMin,
      lateFactor * requestMs(state, one.bytes) || byteMsFirst * one.bytes,
    );
    if (waitedMs < lateMs) continue;
    if (!one.isLate) {
      one.isLate = true;
      freeSlot(state, one);
      for (const piece of one.pieces) swarm.wantAgain(piece);
    }
    if (waitedMs >= Math.max(giveUpMsMin, giveUpFactor * lateMs)) givenUp.push(one);
  }
  for (const one of givenUp) {
    closeRequest(state, one);
    snub(one.from, now);
    cancel(state, one.from, one.pieces);
  }
}
