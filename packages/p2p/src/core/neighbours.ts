// A swarm's neighbours: asks for them during a download, and bans peers that send corrupt pieces. A
// slow peer is not banned, because it may have the only copy of a piece.

import type { MeshEvent } from "./mesh.ts";
import { act, activate, type NodeState } from "./node-state.ts";
import { releaseUploads } from "./offers.ts";
import { releaseRequests } from "./requests.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

const seekEveryMs = 1_000;
/** If no download advances for this long, the neighbours may be the cause. */
const stalledMs = 5_000;

/**
 * On a fast link, each neighbour's messages cost more than its choice of pieces gains. A reader of ranges
 * needs many neighbours, because few of them have the pieces that it wants.
 */
export function needsFewNeighbours({ active, down, now }: NodeState): boolean {
  const downloads = active.filter(({ isSatisfied }) => !isSatisfied);
  const isAdvancing = downloads.some(({ progressAt }) => now - progressAt < stalledMs);
  const needsMore =
    downloads.some(({ isOnDemand }) => isOnDemand) || (downloads.length > 0 && !isAdvancing);
  return down.speed.isFast && !needsMore;
}

/** Tells the node's `Neighbourhood` that the download goes on. A seeder waits to be found. */
export function seek(state: NodeState, swarm: SwarmState): void {
  const { superSeeds, neighboursAim } = state.options;
  if (superSeeds || neighboursAim === 0 || swarm.isSatisfied || state.now < swarm.seekAt) return;
  swarm.seekAt = state.now + seekEveryMs;
  act(state, { type: "seek", swarm: swarm.number });
}

export function addNeighbour(
  { credits }: NodeState,
  swarm: SwarmState,
  joined: Extract<MeshEvent, { readonly type: "joined" }>,
): void {
  const credit = credits.get(joined.peer) ?? { delivered: 0, pathBytes: Infinity, swarms: 0 };
  credit.swarms += 1;
  credits.set(joined.peer, credit);
  swarm.join(joined.peer, joined, credit);
}

export function removeNeighbour(state: NodeState, gone: Neighbour): void {
  gone.swarm.leave(gone);
  activate(state, gone.swarm);
  gone.credit.swarms -= 1;
  if (gone.credit.swarms === 0) state.credits.delete(gone.peer);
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
