// Schedules back-to-source reads. A node reads the pieces that no neighbour has, if the supernode
// grants it or none responds. It starts at a random offset, so nodes that all read the source soon
// have different pieces to exchange.

import { act, type NodeState } from "./node-state.ts";
import type { PieceIndex } from "./piece-set.ts";
import type { SwarmState } from "./swarm-state.ts";

/** Pieces per read. Short runs let nodes diverge quickly. */
const runMax = 8;
/** Pieces per read without neighbours: each read costs a request, and there is no exchange. */
const loneRunMax = 64;
/** Reads in flight. The next one starts before the previous one ends. */
const readsMax = 2;
/** Delay after a failed read. */
const retryMs = 1_000;
/** A node requests a grant after this long without progress, or two usual requests if that is longer. */
const askAfterMs = 1_000;

export function readSource(state: NodeState, swarm: SwarmState): void {
  const { source } = swarm;
  const most = swarm.neighbours.length === 0 ? loneRunMax : runMax;
  while (source.allowed > 0 && source.reading + most <= readsMax * most) {
    const first = pickRun(state, swarm);
    if (first === swarm.have.length) return;
    let count = 0;
    while (count < Math.min(most, source.allowed) && isForSource(swarm, first + count)) {
      swarm.wanted.delete(first + count);
      swarm.atSource.add(first + count);
      count += 1;
    }
    source.allowed -= count;
    source.reading += count;
    act(state, { type: "read-source", swarm: swarm.number, first, count });
  }
}

/** Handles a read that ended early. */
export function onSourceFailed(
  { now }: NodeState,
  swarm: SwarmState,
  pieces: readonly PieceIndex[],
): void {
  swarm.source.reading -= pieces.length;
  swarm.source.pausedUntil = now + retryMs;
  for (const piece of pieces) {
    swarm.atSource.delete(piece);
    swarm.wantAgain(piece);
  }
}

/**
 * Starts at the piece a reader needs, or at a random one. Returns the piece count if none is left.
 */
function pickRun(state: NodeState, swarm: SwarmState): PieceIndex {
  const { urgent, have, wanted } = swarm;
  if (urgent >= 0 && wanted.has(urgent)) return urgent;
  if (swarm.isOnDemand) return [...swarm.demanded].find((one) => wanted.has(one)) ?? have.length;
  const start = state.random.below(have.length);
  for (let looked = 0; looked < have.length; looked++) {
    const piece = (start + looked) % have.length;
    if (isForSource(swarm, piece)) return piece;
  }
  return have.length;
}

function isForSource(swarm: SwarmState, piece: PieceIndex): boolean {
  if (!swarm.wanted.has(piece)) return false;
  return swarm.isOnDemand || (swarm.availability[piece] ?? 0) === 0 || piece === swarm.urgent;
}

/**
 * Requests a grant if the download has stalled. With a grant, retries the pieces that are needed
 * again after a failed read or a lost piece.
 */
export function askSource(state: NodeState, swarm: SwarmState): void {
  const { source, progressAt, wanted } = swarm;
  const { now } = state;
  if (source.allowed > 0 && now >= source.pausedUntil) readSource(state, swarm);
  if (source.allowed > 0 || source.reading > 0 || wanted.count === 0) return;
  if (now - Math.max(progressAt, source.askedAt) < Math.max(askAfterMs, 2 * state.down.usual.ms))
    return;
  source.askedAt = now;
  act(state, { type: "ask-source", swarm: swarm.number, pieces: Math.min(wanted.count, runMax) });
}
