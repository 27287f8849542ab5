// State shared by the modules of the mesh: the swarms, the uplink, the downlink, and the actions of
// the current step.

import type { FanOut } from "./fan-out.ts";
import type { MeshAction, MeshOptions, Ms, PeerNumber, SwarmNumber } from "./mesh.ts";
import type { PieceIndex } from "./piece-set.ts";
import type { SeededRandom } from "./random.ts";
import type { LinkSpeed } from "./run-length.ts";
import type { Credit, Neighbour, SwarmState } from "./swarm-state.ts";

/** A piece or run that a neighbour has requested. */
export interface Upload {
  /** The pieces that it has yet to acknowledge. */
  readonly pieces: Set<PieceIndex>;
  readonly to: Neighbour;
  readonly sentAt: Ms;
  /** Bytes that the uplink had delivered at `sentAt`. */
  readonly finishedBefore: number;
  readonly bytes: number;
  /** True while it occupies an upload slot. */
  hasSlot: boolean;
  /** How many later uploads have already been acknowledged. */
  overtaken: number;
}

export interface NodeState {
  readonly options: MeshOptions;
  readonly random: SeededRandom;
  readonly swarms: Map<SwarmNumber, SwarmState>;
  /** The swarms that may need an offer or periodic work. The others, often hundreds, are skipped. */
  active: SwarmState[];
  readonly credits: Map<PeerNumber, Credit>;
  readonly up: Uplink;
  readonly down: Downlink;
  actions: MeshAction[];
  now: Ms;
}

export interface Uplink {
  readonly fanOut: FanOut;
  readonly speed: LinkSpeed;
  readonly outgoing: Upload[];
  /** How many of `outgoing` occupy a slot. */
  sending: number;
  /** Outstanding offers. */
  offers: number;
  /** No neighbour needs an offer before this time, unless the state changes. */
  backoffUntil: Ms;
  /** Round-robin position of the swarm that offers next. */
  turn: number;
}

export interface Downlink {
  readonly speed: LinkSpeed;
  /** Requests that occupy a slot, across all swarms. */
  expected: number;
  /** The size of those requests. */
  expectedBytes: number;
  /** Recent averages of a request's size, and of its time from `take` to stored. 0 if unknown. */
  readonly usual: { bytes: number; ms: Ms };
}

export function act(state: NodeState, action: MeshAction): void {
  state.actions.push(action);
}

/** Makes the mesh look at a swarm and its neighbours again, because something in it has changed. */
export function activate({ active }: NodeState, swarm: SwarmState): void {
  swarm.offerAt = 0;
  if (!swarm.isActive) active.push(swarm);
  swarm.isActive = true;
}

/**
 * Returns how long a request of this size should take, or 0 if that is unknown. A small one gets the usual
 * time too, because it may wait behind larger ones.
 */
export function requestMs({ down: { usual } }: NodeState, bytes: number): Ms {
  return usual.ms === 0 ? 0 : usual.ms * Math.max(bytes / usual.bytes, 1);
}

/** The same for a piece of this swarm. */
export function pieceMs(state: NodeState, { pieceBytes }: SwarmState): Ms {
  return requestMs(state, pieceBytes);
}

export function hasManyNeighbours({ options }: NodeState, { neighbours }: SwarmState): boolean {
  return neighbours.length >= options.neighboursAim;
}
