// A swarm's neighbours: asks for them during a download, and bans peers that send corrupt pieces. A
// slow peer is not banned, because it may have the only copy of a piece.

import { act, type NodeState } from "./node-state.ts";
import { releaseUploads } from "./offers.ts";
import { releaseRequests } from "./requests.ts";
import type { Neighbour, SwarmState } from "./swarm-state.ts";

const seekEveryMs = 1_000;

/** Tells the node's `Neighbourhood` that the download goes on. A seeder waits to be found. */
export function seek(state: NodeState, swarm: SwarmState): void {
  const { superSeeds, neighboursAim } = state.options;
  if (superSeeds || neighboursAim === 0 || swarm.isSatisfied || state.now < swarm.seekAt) return;
  swarm.seekAt = state.now + seekEveryMs;
  act(state, { type: "seek", swarm: swarm.number });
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
