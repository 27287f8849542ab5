// Chooses the length of runs. A long run saves CPU time, but a node passes it on only when all of it has
// arrived. A run is therefore as long as the link carries in a short time.
//
// The sender limits a run by its uplink, and the receiver by its downlink and by the path to that sender.
// One swarm can thus have fast and slow links.

import type { Ms } from "./mesh.ts";
import { longestRun, runBytesMax, shortRunPiecesMax } from "./runs.ts";
import type { Neighbour } from "./swarm-state.ts";

/** A link carries a run in about this time, so the longest runs need about 3 Gbit/s. */
const runMs = 10;
/** In a swarm of up to this size a piece makes few hops, so moderate runs may take longer. */
export const smallSwarmMax = 24;
const smallSwarm = { runMs: 50, runBytesMax: 1024 * 1024 };
/** The limit for the path to one peer. It is generous, because that path has only a share of the link. */
const pathMs = 500;
/** Older transfers count less by a factor of e for each such period. */
const periodMs = 500;

const burstBytesMin = 64 * 1024;
/** A short run shows little about a long one, because a shaped link lets a burst through. */
const burstGrowthMax = 4;
/** A quick run doubles the estimate and a slow one scales it by this, so a third of quick runs holds it. */
const burstShrink = 0.7;

/** A run that has arrived. */
export interface Sample {
  readonly bytes: number;
  /** See `OfTransfer` in mesh.ts. */
  readonly waitedMs: Ms | undefined;
}

/** The speed of a node's link in one direction, over all swarms. */
export class LinkSpeed {
  /**
   * How much has lately arrived with at most `runMs` of waiting, or 0 if that is unknown. Unlike the
   * rate, it also shows a fast link while the node lacks CPU time, or after it has been idle.
   */
  burstBytes = 0;
  #bytes = 0;
  #at: Ms = 0;

  add({ bytes, waitedMs }: Sample, now: Ms): void {
    this.#bytes = this.bytesPerMs(now) * periodMs + bytes;
    this.#at = now;
    if (waitedMs === undefined) return;
    const before = Math.max(this.burstBytes, burstBytesMin);
    const shown = bytes * Math.min(runMs / waitedMs, burstGrowthMax);
    if (shown > before) this.burstBytes = Math.min(shown, 2 * before, 2 * runBytesMax);
    else if (waitedMs > runMs) this.burstBytes = Math.max(shown, burstShrink * before);
  }

  bytesPerMs(now: Ms): number {
    return (this.#bytes * Math.exp((this.#at - now) / periodMs)) / periodMs;
  }
}

/** Returns the longest run in bytes for the path on which this one arrived. */
export function pathBytes({ bytes, waitedMs = 0 }: Sample): number {
  return (bytes * pathMs) / waitedMs;
}

/** Returns the number of pieces that a run to or from this neighbour may have. It is a power of two. */
export function runPieces(link: LinkSpeed, peer: Neighbour, now: Ms): number {
  const { neighbours, pieceBytes } = peer.swarm;
  const rate = link.bytesPerMs(now);
  let bytes = Math.max(link.burstBytes, rate * runMs);
  if (neighbours.length <= smallSwarmMax) {
    bytes = Math.max(bytes, Math.min(rate * smallSwarm.runMs, smallSwarm.runBytesMax));
  }
  const pieces = longestRun(pieceBytes, Math.min(bytes, peer.credit.pathBytes));
  return peer.takesLongRuns ? pieces : Math.min(pieces, shortRunPiecesMax);
}
