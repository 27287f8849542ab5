// The settings of a simulated swarm. Rates are wire rates in bits per second.

import type { Ms } from "@sampan/p2p/core";

export interface SwarmSettings {
  readonly seed: number;
  readonly nodes: number;
  /** The size of the whole image. */
  readonly bytes: number;
  readonly layers?: number;
  /** The number of layers that a container runtime pulls at once. */
  readonly parallel?: number;
  /** Replaces the product's piece size, unless it is null. Fewer pieces are cheaper to simulate. */
  readonly pieceBytes?: number | null;
  /** The CPU time of all supernodes together, for one agent and `measuredLayers` layers. */
  readonly supernodeMs?: Ms;
  /** The CPU time of a handshake, at each end. */
  readonly handshakeMs?: Ms;
  /** True if agents connect to the supernodes when the pull begins, instead of before it. */
  readonly isCold?: boolean;
  /** The uplink and downlink rate of each agent. */
  readonly rate: number;
  /** Share of the agents that have a quarter of the rate. */
  readonly slow: number;
  readonly supernodes: number;
  /** Uplink of a supernode. */
  readonly seedRate: number;
  /** The rate of the source, and the downlink of a supernode that reads it. */
  readonly sourceRate: number;
  readonly zones: number;
  readonly neighboursAim: number;
  readonly faults: SwarmFaults;
  readonly costs: SwarmCosts;
}

export type FullSettings = Required<SwarmSettings>;

/** The number of layers with which `npm run bench -- p2p-fleet` measures the supernodes. */
export const measuredLayers = 20;

/** Each share is a fraction of all agents. */
export interface SwarmFaults {
  /** Killed at any time between a tenth and six tenths of the bound. */
  readonly killed: number;
  /** Join at any time up to the bound. */
  readonly late: number;
  /** Announce every piece and send corrupt data at full speed. */
  readonly corrupt: number;
  /** Announce every piece and abort every transfer. */
  readonly liars: number;
  /** Announce every piece and never send one. */
  readonly stalling: number;
  /** The period in which the supernodes are down, in fractions of the bound. */
  readonly supernodeAway: readonly [from: number, to: number] | null;
  /** The source stops responding after it has served one copy. */
  readonly sourceDies: boolean;
}

/** Costs calibrated against a real run (`npm run bench -- p2p`). */
export interface SwarmCosts {
  /** The share of the wire rate that remains after Ethernet, IP, TCP and TLS overhead. */
  readonly goodput: number;
  readonly roundTripMs: Ms;
  /** The time to set up a link (TCP, mutual TLS and hello), apart from `handshakeMs`. */
  readonly connectMs: Ms;
  /** The data in a busy uplink's buffers, which delays control messages. */
  readonly queuedBytes: number;
  /** The receiver's CPU time for each control message. */
  readonly wordMs: Ms;
  /** The time to hash and write a received piece, per MiB. */
  readonly pieceMsPerMiB: Ms;
}

export const realCosts: SwarmCosts = {
  goodput: 0.957,
  roundTripMs: 1,
  connectMs: 15,
  queuedBytes: 128 * 1024,
  wordMs: 0.02,
  pieceMsPerMiB: 2,
};

export const noFaults: SwarmFaults = {
  killed: 0,
  late: 0,
  corrupt: 0,
  liars: 0,
  stalling: 0,
  supernodeAway: null,
  sourceDies: false,
};

const Mbit = 1e6;

/** Dragonfly's published benchmark setup, except for the number of clients. */
export const defaultSettings: FullSettings = {
  seed: 1,
  nodes: 1_000,
  bytes: 200e6,
  layers: 1,
  // This is the default of containerd and of Docker.
  parallel: 3,
  pieceBytes: null,
  supernodeMs: 17,
  handshakeMs: 3,
  isCold: false,
  rate: 200 * Mbit,
  slow: 0,
  supernodes: 1,
  seedRate: 4_000 * Mbit,
  sourceRate: 10_000 * Mbit,
  zones: 1,
  neighboursAim: 24,
  faults: noFaults,
  costs: realCosts,
};
