// State shared by the modules of the mesh: the swarms, the uplink, the downlink, and the actions of
// the current step.

import type { FanOut } from "./fan-out.ts";
import type { MeshAction, MeshOptions, Ms, PeerNumber, SwarmNumber } from "./mesh.ts";
import type { PieceIndex } from "./piece-set.ts";
import type { SeededRandom } from "./random.ts";
import type { RecentRate } from "./runs.ts";
import type { Credit, Neighbour, SwarmState } from "./swarm-state.ts";

/** A piece that a neighbour has requested but not yet acknowledged. */
export interface Upload {
  readonly piece: PieceIndex;
  readonly to: Neighbour;
  readonly sentAt: Ms;
  /** Bytes that the uplink had delivered at `sentAt`. */
  readonly finishedBefore: number;
  /** The size of the run that this piece ends, or 0 if more pieces follow. */
  readonly runBytes: number;
  /** True while it occupies an upload slot. In a run, only the last piece does. */
  hasSlot: boolean;
  /** How many pieces sent later have already been acknowledged. */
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
  readonly rate: RecentRate;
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
  readonly rate: RecentRate;
  /** Inbound pieces that occupy a slot, across all swarms. */
  expected: number;
  /** Recent time from `take` to stored, in milliseconds per byte. 0 if unknown. */
  byteMs: number;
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

/** Returns how long a piece of this swarm has recently taken to arrive, or 0 if that is unknown. */
export function pieceMs({ down }: NodeState, { pieceBytes }: SwarmState): Ms {
  return down.byteMs * pieceBytes;
}

export function hasManyNeighbours({ options }: NodeState, { neighbours }: SwarmState): boolean {
  return neighbours.length >= options.neighboursAim;
}
