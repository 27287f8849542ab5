// Piece selection for a receiver: pieces that a local reader needs, then rarest first.

import { bitOf, type PieceIndex } from "./piece-set.ts";
import type { SeededRandom } from "./random.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

export const noPiece = -1;

/**
 * This many pieces from the reader's position take priority over rare ones. Otherwise these common
 * pieces would come last, and the runtime would get a quarter of the blob only at the end.
 */
const readAhead = 8;

/**
 * Picks the piece to request from a neighbour: one that a reader needs soon, or else the rarest.
 * Ties are broken at random, so that nodes pick different pieces. Returns `noPiece` if the
 * neighbour has no needed piece.
 */
export function pickPiece(swarm: SwarmState, from: Neighbour, random: SeededRandom): PieceIndex {
  const { wanted, availability, hinted } = swarm;
  const soon = pickToRead(swarm, from);
  if (soon !== noPiece) return soon;
  let best = noPiece;
  let bestRank = Number.POSITIVE_INFINITY;
  let equals = 1;
  for (let at = 0; at * 32 < wanted.length; at++) {
    let common = wanted.wordAt(at) & from.have.wordAt(at);
    while (common !== 0) {
      const piece = at * 32 + Math.clz32(common);
      common &= ~bitOf(piece);
      const rank = (availability[piece] ?? 0) - (hinted[piece] ?? 0);
      if (rank > bestRank) continue;
      equals = rank === bestRank ? equals + 1 : 1;
      if (equals > 1 && random.below(equals) > 0) continue;
      best = piece;
      bestRank = rank;
    }
  }
  return best;
}

/**
 * There is no read-ahead from a supernode, because the whole swarm would request the same pieces
 * from it. With 10% corrupt data that took 2.3 times the lower bound instead of 1.2.
 */
function pickToRead(swarm: SwarmState, { have, isSupernode }: Neighbour): PieceIndex {
  const { demanded, urgent, wanted } = swarm;
  for (const piece of demanded) if (wanted.has(piece) && have.has(piece)) return piece;
  if (urgent < 0) return noPiece;
  const end = Math.min(urgent + (isSupernode ? 1 : readAhead), wanted.length);
  for (let piece = urgent; piece < end; piece++) {
    if (wanted.has(piece) && have.has(piece)) return piece;
  }
  return noPiece;
}
