// Maintains the neighbour set: seeks more if there are too few, drops the least useful above twice
// the target, and bans peers that send corrupt pieces. A slow peer is not banned, because it may
// have the only copy of a piece.

import { act, type NodeState } from "./node-state.ts";
import { releaseUploads } from "./offers.ts";
import { releaseRequests } from "./requests.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

/**
 * Seeking stops at this multiple of the target. Early nodes also gain inbound neighbours; a late
 * node with only half as many would finish last.
 */
const enough = 1.5;
const seekEveryMs = 100;
const seekEveryMsMax = 16_000;
/** Seeders seek rarely: downloaders find them, and thousands of nodes seed hundreds of blobs. */
const seederSeekEveryMsMax = 900_000;
/** Backoff factor after a search that found no new neighbour. */
const seekBackoff = { leecher: 2, seeder: 8 };

export function seek(state: NodeState, swarm: SwarmState): void {
  const { now } = state;
  const { seeking, neighbours } = swarm;
  if (!isSeeking(state, swarm) || now < seeking.nextAt) return;
  const isBetter = neighbours.length > seeking.found;
  const isSeeder = swarm.isSatisfied;
  const factor = isSeeder ? seekBackoff.seeder : seekBackoff.leecher;
  const nextMs = isBetter ? seekEveryMs : seeking.everyMs * factor;
  seeking.everyMs = Math.min(nextMs, isSeeder ? seederSeekEveryMsMax : seekEveryMsMax);
  seeking.found = neighbours.length;
  seeking.nextAt = now + seeking.everyMs;
  act(state, { type: "seek", swarm: swarm.number });
}

export function isSeeking({ options }: NodeState, { neighbours }: SwarmState): boolean {
  return !options.superSeeds && neighbours.length < enough * options.neighboursAim;
}

/** If there are too many neighbours, drops the idle one that has delivered the least. */
export function pruneNeighbours(state: NodeState, swarm: SwarmState): void {
  const { options } = state;
  if (options.superSeeds || swarm.neighbours.length <= 2 * options.neighboursAim) return;
  let worst: Neighbour | null = null;
  let worstUse = Number.POSITIVE_INFINITY;
  for (const one of swarm.neighbours) {
    // Keep busy neighbours, and those without a ticket, such as supernodes.
    if (one.incoming + one.outgoing > 0 || !one.mayReceive) continue;
    const use = one.delivered + (one.have.isFull || one.have.count === 0 ? 0 : 1);
    if (use >= worstUse) continue;
    worst = one;
    worstUse = use;
  }
  if (worst === null) return;
  removeNeighbour(state, worst);
  act(state, { type: "drop", swarm: swarm.number, peer: worst.peer });
}

export function removeNeighbour(state: NodeState, gone: Neighbour): void {
  gone.swarm.leave(gone);
  releaseRequests(state, gone);
  releaseUploads(state, gone);
}

/** Removes the peer from every swarm and bans it. */
export function ban(state: NodeState, { peer }: Neighbour, reason: string): void {
  for (const swarm of state.swarms.values()) {
    const neighbour = swarm.neighbour(peer);
    if (neighbour !== null) removeNeighbour(state, neighbour);
  }
  act(state, { type: "ban", peer, reason });
}
