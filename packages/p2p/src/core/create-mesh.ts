// One node's mesh state machine: dispatches each event to its handler. mesh.ts has the contract.

import { announceOverdue, announceToAll, announceToWaiting } from "./announcements.ts";
import { offerToAsking, onDemand, onPeerDemand } from "./demand.ts";
import { FanOut } from "./fan-out.ts";
import { onOffer, passHeld, respond, respondToAll } from "./held-offers.ts";
import { deactivateIdle, idleUntil } from "./idle.ts";
import type { Mesh, MeshAction, MeshEvent, MeshOptions, Ms, PeerNumber } from "./mesh.ts";
import { addNeighbour, ban, needsFewNeighbours, removeNeighbour, seek } from "./neighbours.ts";
import { act, activate, type NodeState } from "./node-state.ts";
import {
  expireUploads,
  fillUplink,
  onCancel,
  onGot,
  onPass,
  onRequest,
  resetBackoff,
} from "./offers.ts";
import { noPiece } from "./picker.ts";
import { SeededRandom } from "./random.ts";
import { expireRequests, onFailed, onStored, onUnverified, snub } from "./requests.ts";
import { firstRunBytes, LinkSpeed } from "./run-length.ts";
import { piecesOf } from "./runs.ts";
import { measureSpread } from "./seeding.ts";
import { askSource, onSourceFailed, readSource } from "./source-reads.ts";
import { type Neighbour, SwarmState } from "./swarm-state.ts";

/** Interval between timeout checks while pieces are missing or in flight. */
const sweepEveryMs = 100;
/** Slow requests on a fast link show a lack of CPU time. The interval then follows them, up to this. */
const sweepEveryMsMax = 400;
/** A tick that is this late shows that the process did not run. */
const pausedMsMin = 250;

const nothing: readonly MeshAction[] = [];

export function createMesh(options: MeshOptions): Mesh {
  return new NodeMesh(options);
}

class NodeMesh implements Mesh {
  readonly #state: NodeState;
  #sweepAt: Ms = 0;

  constructor(options: MeshOptions) {
    this.#state = newState(options);
    this.#state.down.speed.assume(firstRunBytes);
  }

  readonly step = (event: MeshEvent, now: Ms): readonly MeshAction[] => {
    const state = this.#state;
    if (now - this.#sweepAt > pausedMsMin) excludePause(state, now - this.#sweepAt);
    state.now = now;
    handle(state, event);
    const { speed, usual } = state.down;
    const everyMs = Math.min(Math.max(speed.isFast ? usual.ms : 0, sweepEveryMs), sweepEveryMsMax);
    // The event may have ended an idle period.
    if (this.#sweepAt > now + (speed.isFast ? sweepEveryMsMax : sweepEveryMs)) this.#sweepAt = now;
    const isDue = now >= this.#sweepAt;
    if (isDue) sweep(state);
    fillUplink(state);
    if (isDue) this.#sweepAt = Math.max(now + everyMs, idleUntil(state));
    if (state.actions.length === 0) return nothing;
    const { actions } = state;
    state.actions = [];
    return actions;
  };

  get needsFewNeighbours(): boolean {
    return needsFewNeighbours(this.#state);
  }

  get wakeAt(): Ms {
    if (this.#state.swarms.size === 0) return Number.POSITIVE_INFINITY;
    return Math.min(this.#sweepAt, backoffEnd(this.#state));
  }
}

function newState(options: MeshOptions): NodeState {
  return {
    options,
    random: new SeededRandom(options.seed),
    swarms: new Map(),
    active: [],
    credits: new Map(),
    up: {
      fanOut: new FanOut(),
      speed: new LinkSpeed(options.measuresLinks === true, options.uploadRate),
      outgoing: [],
      sending: 0,
      offers: 0,
      backoffUntil: 0,
      turn: 0,
    },
    down: {
      speed: new LinkSpeed(options.measuresLinks === true),
      expected: 0,
      expectedBytes: 0,
      usual: { bytes: 0, ms: 0 },
    },
    actions: [],
    now: 0,
  };
}

/** Returns when a neighbour that passed may get another offer, if the uplink is waiting. */
function backoffEnd({ up, now }: NodeState): Ms {
  return up.backoffUntil > now ? up.backoffUntil : Number.POSITIVE_INFINITY;
}

function handle(state: NodeState, event: MeshEvent): void {
  if (event.type === "tick") return;
  if (event.type === "open") {
    const { swarm: number, have, pieceBytes } = event;
    const opened = new SwarmState({ number, have, pieceBytes, now: state.now });
    state.swarms.set(number, opened);
    activate(state, opened);
    return;
  }
  const swarm = state.swarms.get(event.swarm);
  if (swarm === undefined) return;
  activate(state, swarm);
  if ("peer" in event && event.type !== "joined") {
    const neighbour = swarm.neighbour(event.peer);
    if (neighbour !== null) handlePeer(state, neighbour, event);
    return;
  }
  handleSwarm(state, swarm, event);
}

type NodeEvent = Extract<MeshEvent, { readonly type: "tick" | "open" }>;
type PeerEvent = Exclude<Extract<MeshEvent, { readonly peer: PeerNumber }>, { type: "joined" }>;
type OfSwarm = Exclude<MeshEvent, NodeEvent | PeerEvent>;

function handleSwarm(state: NodeState, swarm: SwarmState, event: OfSwarm): void {
  switch (event.type) {
    case "close":
      for (const neighbour of [...swarm.neighbours]) removeNeighbour(state, neighbour);
      state.swarms.delete(swarm.number);
      state.active.splice(state.active.indexOf(swarm), 1);
      return;
    case "joined":
      if (swarm.neighbour(event.peer) !== null) return;
      addNeighbour(state, swarm, event);
      state.up.backoffUntil = 0;
      return;
    case "stored":
      stored(state, swarm, event);
      return;
    case "lost":
      // The announcement is not withdrawn. A neighbour that takes the piece gets an abort.
      if (swarm.have.delete(event.piece)) swarm.wantAgain(event.piece);
      return;
    case "urgent":
      swarm.urgent = event.piece;
      return;
    case "demand":
      onDemand(state, swarm, event);
      respondToAll(state, swarm);
      if (!swarm.isOnDemand) return;
      // A reader is waiting, so neither waits for the next sweep.
      seek(state, swarm);
      readSource(state, swarm);
      return;
    case "rarest":
      swarm.hinted.fill(0);
      for (const piece of event.pieces) swarm.hinted[piece] = 1;
      return;
    case "source-allowed":
      swarm.source.allowed = event.pieces;
      readSource(state, swarm);
      return;
    case "source-failed":
      onSourceFailed(state, swarm, event.pieces);
      return;
    default:
      event satisfies never;
  }
}

function stored(
  state: NodeState,
  swarm: SwarmState,
  { piece: first, count = 1, from, waitedMs }: Extract<MeshEvent, { readonly type: "stored" }>,
): void {
  if (from === null) swarm.source.reading = Math.max(0, swarm.source.reading - count);
  const pieces = piecesOf({ first, count }).filter((piece) => swarm.acquire(piece, state.now));
  if (pieces.length === 0) return;
  onStored(state, swarm, pieces, { from: from === null ? null : swarm.neighbour(from), waitedMs });
  if (pieces.includes(swarm.urgent)) {
    const next = swarm.have.firstMissing(swarm.urgent);
    swarm.urgent = next === swarm.have.length ? -1 : next;
  }
  if (swarm.asking.size > 0) for (const piece of pieces) offerToAsking(state, swarm, piece);
  if (swarm.isOnDemand && !state.options.superSeeds) announceToAll(state, swarm);
  state.up.backoffUntil = 0;
  respondToAll(state, swarm);
  if (state.down.speed.isFast && !state.options.superSeeds) {
    // A fast link would be idle for most of the time until the next sweep.
    for (const other of state.active)
      if (other !== swarm && other.heldOffers > 0) respondToAll(state, other);
    announceToWaiting(state, swarm, first);
  }
  if (swarm.have.isFull) act(state, { type: "complete", swarm: swarm.number });
  else if (from === null) readSource(state, swarm);
}

function handlePeer(state: NodeState, from: Neighbour, event: PeerEvent): void {
  switch (event.type) {
    case "left":
      removeNeighbour(state, from);
      return;
    case "may-receive":
      from.mayReceive = event.mayReceive;
      state.up.backoffUntil = 0;
      return;
    case "have":
      for (const piece of event.pieces) {
        measureSpread(state, from, piece);
        from.swarm.addHave(from, piece);
      }
      resetBackoff(state, from);
      respond(state, from);
      return;
    case "peer-demand":
      onPeerDemand(state, from, event);
      return;
    case "offer":
      onOffer(state, from, { piece: event.piece ?? noPiece, count: event.count ?? 1 });
      return;
    case "take":
      onRequest(state, from, { first: event.piece, count: event.count ?? 1 });
      return;
    case "pass":
      onPass(state, from);
      return;
    case "got":
      onGot(state, from, { first: event.piece, count: event.count ?? 1 }, event.waitedMs);
      return;
    case "cancel":
      onCancel(state, from, event.piece);
      return;
    case "abort":
      if (onFailed(state, from, event.piece) && !event.isBlameless) snub(from, state.now);
      return;
    case "unproved":
      onUnverified(state, from, event.piece);
      return;
    case "corrupt":
      ban(state, from, `sent piece ${event.piece}, which does not match its signed hash`);
      return;
    default:
      event satisfies never;
  }
}

/**
 * Extends the timeouts by the time in which this process did not run. Timers fire before sockets are
 * read, so it would otherwise cancel pieces that have arrived, and request them from the source.
 */
function excludePause({ swarms }: NodeState, pausedMs: Ms): void {
  for (const swarm of swarms.values()) {
    swarm.progressAt += pausedMs;
    for (const request of swarm.incoming) request.requestedAt += pausedMs;
  }
}

/** Handles timeouts and other periodic work. */
function sweep(state: NodeState): void {
  for (const swarm of state.active) {
    expireRequests(state, swarm);
    respondToAll(state, swarm);
    passHeld(state, swarm);
    seek(state, swarm);
    if (!swarm.isSatisfied) askSource(state, swarm);
    if (!state.options.superSeeds) announceOverdue(state, swarm);
  }
  expireUploads(state);
  deactivateIdle(state);
}
