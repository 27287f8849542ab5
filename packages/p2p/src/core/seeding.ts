// Super-seeding: a supernode names the pieces it offers and sends each once before any twice, so
// the swarm has a full copy after one copy's upload time. After that, receivers choose.

import { pickFirstCopy, popDemanded } from "./demand.ts";
import type { Ms } from "./mesh.ts";
import type { NodeState } from "./node-state.ts";
import { noPiece } from "./picker.ts";
import type { PieceIndex } from "./piece-set.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

/** Delay between offering the last first copy and offering second copies. */
const pauseMs = 1_000;
/** An uplink at least this many times the usual bandwidth skips the delay. */
const wideFrom = 2;
/** The period over which the peers' total rate is compared with the uplink's. */
const spreadWindowMs = 3_000;
/** While the source is being read, the peers get at least this long to spread each piece. */
const headStartMs = 2_000;
/** A larger swarm needs early second copies to get every node started. */
const headStartNodesMax = 24;

/**
 * Returns when second copies may be sent. Sent earlier, they would slow the last first copies,
 * which the whole swarm is waiting for, and add origin traffic for little gain.
 */
export function pauseEnd({ have, unseeded, unavailable, seededAt }: SwarmState, width: number): Ms {
  const isOver = !have.isFull || unseeded.length > 0 || (unavailable === 0 && width >= wideFrom);
  return isOver ? 0 : seededAt + pauseMs;
}

/** Measures how fast the peers exchange pieces, from an announcement. */
export function measureSpread({ now, up }: NodeState, from: Neighbour, piece: PieceIndex): void {
  const { swarm } = from;
  if (from.have.has(piece) || !swarm.seeded.has(piece)) return;
  from.suppliedUntil = now + spreadWindowMs;
  const earnedMs = up.fanOut.durationOf(swarm.pieceBytes);
  const until = Math.max(swarm.spreadingUntil, now - spreadWindowMs) + earnedMs;
  swarm.spreadingUntil = Math.min(until, now + spreadWindowMs);
}

/**
 * Returns until when a neighbour is left to its peers. Nodes that lack CPU time finish late, and an
 * uplink that stayed busy until then would send many second copies without helping them.
 */
export function chokedUntil(to: Neighbour): Ms {
  const { swarm, demanded } = to;
  const isNeeded = swarm.unseeded.length > 0 || (demanded?.size ?? 0) > 0;
  if (isNeeded) return 0;
  return Math.max(Math.min(swarm.spreadingUntil, to.suppliedUntil), headStartEnd(to));
}

/** An uplink that is faster than the source would otherwise send every piece to every node. */
function headStartEnd({ swarm, have, outgoing, offered }: Neighbour): Ms {
  if (swarm.have.isFull || swarm.neighbours.length > headStartNodesMax) return 0;
  const isLagging = have.count + outgoing + offered.length < swarm.headStart.older;
  return isLagging ? 0 : swarm.headStart.nextAt;
}

export function sampleHeadStart({ headStart, have }: SwarmState, now: Ms): void {
  if (now < headStart.nextAt) return;
  headStart.older = headStart.newer;
  headStart.newer = have.count;
  headStart.nextAt = now + headStartMs;
}

/** Adds the unseeded pieces that directly follow a named one. Returns the length of the run. */
export function extendSeed(
  { swarm, have }: Neighbour,
  named: PieceIndex,
  countMax: number,
): number {
  const { unseeded, availability } = swarm;
  let count = 1;
  for (; count < countMax && unseeded[0] === named + count; count++) {
    const piece = named + count;
    if ((availability[piece] ?? 0) > 0 || !swarm.have.has(piece) || have.has(piece)) break;
    unseeded.shift();
    swarm.seeded.add(piece);
  }
  return count;
}

/**
 * Returns a piece that the neighbour asked for, or else the next one that no neighbour has or was
 * promised, or `noPiece`.
 */
export function pickToSeed(state: NodeState, to: Neighbour): PieceIndex {
  if (to.isOnDemand) return pickFirstCopy(state, to);
  const { swarm } = to;
  const demanded = popDemanded(to);
  if (demanded !== noPiece) return demanded;
  const { unseeded, have, availability } = swarm;
  for (let looked = unseeded.length; looked > 0; looked--) {
    const piece = unseeded.shift();
    if (piece === undefined) return noPiece;
    if ((availability[piece] ?? 0) > 0) continue;
    if (have.has(piece) && !to.have.has(piece)) {
      swarm.seededAt = state.now;
      swarm.seeded.add(piece);
      return piece;
    }
    unseeded.push(piece);
  }
  return noPiece;
}
