// Super-seeding: a supernode names the pieces it offers and sends each once before any twice, so
// the swarm has a full copy after one copy's upload time. After that, receivers choose.

import { popDemanded } from "./demand.ts";
import type { Ms } from "./mesh.ts";
import { noPiece } from "./picker.ts";
import type { PieceIndex } from "./piece-set.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

/** Delay between offering the last first copy and offering second copies. */
const pauseMs = 1_000;
/** An uplink at least this many times the usual bandwidth skips the delay. */
const wideFrom = 2;

/**
 * Returns when second copies may be sent. Sent earlier, they would slow the last first copies,
 * which the whole swarm is waiting for, and add origin traffic for little gain.
 */
export function pauseEnd({ have, unseeded, unavailable, seededAt }: SwarmState, width: number): Ms {
  const isOver = !have.isFull || unseeded.length > 0 || (unavailable === 0 && width >= wideFrom);
  return isOver ? 0 : seededAt + pauseMs;
}

/**
 * Returns a piece that the neighbour asked for, or else the next one that no neighbour has or was
 * promised, or `noPiece`. An on-demand neighbour chooses for itself.
 */
export function pickToSeed(swarm: SwarmState, to: Neighbour, now: Ms): PieceIndex {
  if (to.isOnDemand) return noPiece;
  const demanded = popDemanded(to);
  if (demanded !== noPiece) return demanded;
  const { unseeded, have, availability } = swarm;
  for (let looked = unseeded.length; looked > 0; looked--) {
    const piece = unseeded.shift();
    if (piece === undefined) return noPiece;
    if ((availability[piece] ?? 0) > 0) continue;
    if (have.has(piece) && !to.have.has(piece)) {
      swarm.seededAt = now;
      return piece;
    }
    unseeded.push(piece);
  }
  return noPiece;
}
