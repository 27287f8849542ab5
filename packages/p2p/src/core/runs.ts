// Runs: on fast links, one offer and one slot carry several consecutive pieces. A small piece costs
// more CPU time in messages, reads and writes than in bytes, and an image has thousands of them.
//
// The sender limits a run by its upload rate, and the receiver by its download rate. Each piece is
// still verified, acknowledged and cancelled on its own.

import type { Ms, PieceRun } from "./mesh.ts";
import { noPiece } from "./picker.ts";
import type { PieceIndex } from "./piece-set.ts";
import type { Neighbour, Offer, SwarmState } from "./swarm-state.ts";

/** This limit is part of the protocol. */
export const runPiecesMax = 16;
/** A node buffers a run for each neighbour, so they divide this size among them, down to a half. */
const runBytesMax = 2 * 1024 * 1024;
const sharesMax = 2;
/**
 * Slots count runs, so this limits the memory of long ones while the disk lags behind. A smaller window
 * leaves a fast or distant link idle.
 */
const windowBytes = 8 * runBytesMax;

/** A run is at most what the node transfers in this time, so slow links keep single pieces. */
const runMs = 50;
/** Older transfers count less by a factor of e for each such period. */
const periodMs = 500;

/** Returns the number of pieces that a run may have on the fastest link, which is at least 1. */
export function longestRun(pieceBytes: number, neighbours = 1): number {
  const bytes = runBytesMax / Math.min(neighbours, sharesMax);
  return Math.min(Math.max(Math.floor(bytes / pieceBytes), 1), runPiecesMax);
}

/** Returns true if the offer is of a long run, and must wait until earlier ones are stored. */
export function exceedsWindow(
  { incoming, swarm: { pieceBytes } }: Neighbour,
  { count }: Offer,
): boolean {
  return count > longestRun(pieceBytes, sharesMax) && incoming * pieceBytes >= windowBytes;
}

/** Returns the pieces that an offer names, which are none if the receiver may choose. */
export function namedPieces({ piece, count }: Offer): PieceIndex[] {
  return piece === noPiece ? [] : piecesOf({ first: piece, count });
}

export function piecesOf({ first, count }: PieceRun): PieceIndex[] {
  const pieces: PieceIndex[] = [];
  for (let piece = first; piece < first + count; piece++) pieces.push(piece);
  return pieces;
}

/** Returns the pieces in the content of a run. */
export function splitRun(
  pieceBytes: number,
  first: PieceIndex,
  content: Uint8Array,
): { readonly piece: PieceIndex; readonly content: Uint8Array }[] {
  return Array.from({ length: Math.ceil(content.length / pieceBytes) }, (_, at) => {
    return { piece: first + at, content: content.subarray(at * pieceBytes, (at + 1) * pieceBytes) };
  });
}

/** Groups pieces that follow each other, and keeps their order. */
export function runsOf(pieces: Iterable<PieceIndex>): PieceRun[] {
  const runs: { first: PieceIndex; count: number }[] = [];
  for (const piece of pieces) {
    const last = runs.at(-1);
    if (last !== undefined && last.first + last.count === piece) last.count += 1;
    else runs.push({ first: piece, count: 1 });
  }
  return runs;
}

/** A node's recent rate in one direction, over all swarms. */
export class RecentRate {
  #bytes = 0;
  #at: Ms = 0;

  add(bytes: number, now: Ms): void {
    this.#bytes = this.#bytesAt(now) + bytes;
    this.#at = now;
  }

  /** Returns the number of pieces that a run may have at this rate, which is at least 1. */
  runPieces({ pieceBytes, neighbours }: SwarmState, now: Ms): number {
    const pieces = Math.floor((this.#bytesAt(now) * runMs) / periodMs / pieceBytes);
    return Math.min(Math.max(pieces, 1), longestRun(pieceBytes, neighbours.length));
  }

  #bytesAt(now: Ms): number {
    return this.#bytes * Math.exp((this.#at - now) / periodMs);
  }
}

/** Returns the `count` field of an action, which a single piece omits. */
export function countField(count: number): { readonly count?: number } {
  return count === 1 ? {} : { count };
}
