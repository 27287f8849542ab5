// Implements the exchange: turns links, the piece store and time into mesh events and performs the
// resulting actions. Scheduling rules belong in the core, so that the simulator runs them too.

import { assert, type Env, type Timer } from "@sampan/env";
import { RateLimiter } from "@sampan/env/async";
import { BufferPool, heapAllocator } from "@sampan/env/memory";
import { type Digest, pieceBytes } from "@sampan/oci/model";
import type { MeshAction, MeshEvent, SwarmNumber } from "../core/index.ts";
import { CompressedPieces } from "../transfer/compressed-pieces.ts";
import { Compression } from "../transfer/compression.ts";
import { Sender } from "../transfer/sender.ts";
import { StreamSender } from "../transfer/stream-sender.ts";
import type { Link } from "../wire/link.ts";
import type { StreamHandler } from "../wire/link-server.ts";
import type { NodeId } from "../wire/messages.ts";
import { noPieces } from "./demands.ts";
import type { Exchange, ExchangeDeps, ExchangeOptions, Membership, SwarmBlob } from "./exchange.ts";
import { Listener } from "./listener.ts";
import { Swarm } from "./membership.ts";
import { OutboundStreams } from "./outbound-streams.ts";
import type { PeerSession } from "./peer-session.ts";
import { Peers } from "./peers.ts";
import { PieceRequests } from "./piece-requests.ts";
import { TrafficMetrics } from "./traffic-metrics.ts";
import { Uploads } from "./uploads.ts";

/** Interval between checks for expired tickets, idle links and missing hashes. */
const sweepMs = 1_000;

export function createExchange(env: Env, deps: ExchangeDeps, options: ExchangeOptions): Exchange {
  return new MeshExchange(env, deps, options);
}

class MeshExchange implements Exchange {
  readonly #env: Env;
  readonly #deps: ExchangeDeps;
  readonly #metrics: TrafficMetrics;
  readonly #buffers = new BufferPool(heapAllocator);
  readonly #compressed: CompressedPieces;
  readonly #requests: PieceRequests;
  readonly #uploads: Uploads;
  readonly #outbound: OutboundStreams;
  readonly #peers: Peers;
  readonly #swarms = new Map<SwarmNumber, Swarm>();
  readonly #byDigest = new Map<Digest, Swarm>();
  readonly #events: MeshEvent[] = [];
  #stepping = false;
  #swarmsMade = 0;
  #running = false;
  #wake: Timer | null = null;
  #wakeMs = Number.POSITIVE_INFINITY;

  constructor(env: Env, deps: ExchangeDeps, options: ExchangeOptions) {
    this.#env = env;
    this.#deps = deps;
    this.#metrics = new TrafficMetrics(env.metrics);
    const { clock } = env;
    const dispatch = (event: MeshEvent): void => this.#dispatch(event);
    this.#compressed = new CompressedPieces(clock);
    this.#requests = new PieceRequests(env, {
      buffers: this.#buffers,
      node: deps.node,
      rate: options.downloadRate,
      controlLinks: () => this.#peers.dialedCount,
      dispatch,
      ban: (peer, reason) => this.#peers.ban(peer, reason),
    });
    const senderDeps = {
      buffers: this.#buffers,
      compression: new Compression(env.metrics, this.#compressed),
      limit: options.uploadRate === null ? null : new RateLimiter(clock, options.uploadRate),
    };
    this.#outbound = new OutboundStreams(env);
    this.#uploads = new Uploads(env.log, {
      sender: new Sender(clock, senderDeps),
      streamSender: new StreamSender(clock, senderDeps, options.uploadRate),
      streams: this.#outbound,
      dispatch,
    });
    this.#peers = new Peers(env, {
      ...deps,
      dispatch,
      zone: options.zone,
      swarms: this.#byDigest,
      swarmsByNumber: this.#swarms,
      handle: (peer, message) => listener.handleMessage(peer, message),
      onSessionEnd: (session) => this.#onSessionEnd(session),
      onGone: (peer) => {
        this.#requests.streams.gone(peer);
        this.#outbound.gone(peer);
      },
    });
    const listener = new Listener({
      dispatch,
      requests: this.#requests,
      outbound: this.#outbound,
      peers: this.#peers,
      word: deps.word,
      others: deps.others,
    });
  }

  attach(link: Link): void {
    this.#peers.attach(link);
  }

  readonly attachStream: StreamHandler = (socket, greeting) => {
    const peer = this.#peers.find(greeting.node);
    if (peer === undefined) socket.destroy();
    else this.#outbound.accept(peer, socket, greeting);
  };

  enter(blob: SwarmBlob): Membership {
    const { held } = blob;
    assert(!this.#byDigest.has(held.digest), `already in the swarm of ${held.digest}`);
    this.#swarmsMade += 1;
    const number = this.#swarmsMade;
    const swarm = new Swarm(this.#env, this.#swarmDeps(), { ...blob, number });
    this.#swarms.set(number, swarm);
    this.#byDigest.set(held.digest, swarm);
    this.#dispatch({
      type: "open",
      swarm: number,
      have: held.have,
      pieceBytes: pieceBytes(held.bytes),
    });
    if (swarm.isOnDemand)
      this.#dispatch({ type: "demand", swarm: number, ...noPieces, only: true });
    this.#peers.announce(swarm);
    if (held.have.isFull) swarm.prove();
    else if (blob.ticket !== null && !swarm.isOnDemand) this.#peers.links?.need(swarm);
    return swarm;
  }

  isClaimed(digest: Digest): boolean {
    return this.#peers.isClaimed(digest);
  }

  claimants(digest: Digest): Link[] {
    return this.#peers.claimants(digest);
  }

  idleSeeders(digest: Digest): number {
    return this.#peers.idleSeeders(digest);
  }

  get downloadBytesPerMs(): number | null {
    return this.#requests.bytesPerMs;
  }

  get downloadLimit(): RateLimiter {
    return this.#requests.limit;
  }

  get slowdown(): number {
    return this.#requests.slowdown;
  }

  get announcements(): number {
    return this.#peers.announcements;
  }

  isTracker(link: Link, digest: Digest): boolean {
    return this.#peers.announcer.isTracker(link, digest);
  }

  get node(): NodeId {
    return this.#deps.node;
  }

  agentLinks(): Link[] {
    return this.#peers.agentLinks();
  }

  memberships(): Iterable<Membership> {
    return this.#swarms.values();
  }

  async run(signal: AbortSignal): Promise<void> {
    this.#running = true;
    this.#dispatch({ type: "tick" });
    try {
      while (!signal.aborted) {
        await this.#env.clock.sleep(sweepMs, signal).catch(() => undefined);
        this.#sweep();
      }
    } finally {
      this.#running = false;
      this.#wake?.cancel();
      for (const swarm of [...this.#swarms.values()]) swarm.leave();
      this.#peers.close();
      this.#buffers.clear();
    }
  }

  #swarmDeps(): ConstructorParameters<typeof Swarm>[1] {
    return {
      ...this.#deps,
      metrics: this.#metrics,
      dispatch: (event) => this.#dispatch(event),
      addPeers: (swarm, peers) => this.#peers.addPeers(swarm, peers),
      reenter: (swarm, sessions) => this.#peers.reenter(swarm, sessions),
      numberOf: (link) => this.#peers.numberOf(link),
      compressed: this.#compressed,
      left: (swarm) => this.#left(swarm),
      revoke: (swarm) => this.#peers.revoke(swarm),
      announce: (swarm) => this.#peers.announcer.announce(swarm),
    };
  }

  #left(swarm: Swarm): void {
    this.#swarms.delete(swarm.number);
    this.#peers.links?.done(swarm);
    for (const session of [...swarm.sessions.values()]) this.#peers.leave(session);
    this.#byDigest.delete(swarm.held.digest);
    this.#dispatch({ type: "close", swarm: swarm.number });
  }

  #sweep(): void {
    this.#peers.sweep();
    for (const swarm of this.#swarms.values()) swarm.writer.retry();
    this.#requests.streams.sweep();
    this.#outbound.sweep();
    this.#compressed.evict();
    this.#buffers.sweep();
  }

  // Mesh events and actions.

  /**
   * An action may raise an event synchronously. It is queued until the current actions are done.
   */
  #dispatch(event: MeshEvent): void {
    this.#events.push(event);
    if (this.#stepping) return;
    this.#stepping = true;
    for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift()) {
      const actions = this.#deps.mesh.step(next, this.#env.clock.monotonic());
      for (const action of actions) this.#perform(action);
    }
    this.#stepping = false;
    this.#setWake();
  }

  #setWake(): void {
    const wakeAt = this.#deps.mesh.wakeAt;
    if (!this.#running || wakeAt >= this.#wakeMs) return;
    this.#wake?.cancel();
    this.#wakeMs = wakeAt;
    this.#wake = this.#env.clock.timer(wakeAt - this.#env.clock.monotonic(), () => {
      this.#wakeMs = Number.POSITIVE_INFINITY;
      this.#dispatch({ type: "tick" });
    });
  }

  #perform(action: MeshAction): void {
    if (action.type === "ban") {
      this.#peers.banNumber(action.peer, action.reason);
      return;
    }
    const swarm = this.#swarms.get(action.swarm);
    if (swarm === undefined) return;
    switch (action.type) {
      case "have":
        swarm.announce(action.peers, action.pieces);
        break;
      case "seek":
        this.#peers.links?.need(swarm);
        break;
      case "ask-source":
        swarm.askSupernode({ type: "ask-source", pieces: action.pieces });
        break;
      case "read-source":
        swarm.readSource(action.first, action.count);
        break;
      case "complete":
        this.#peers.links?.done(swarm);
        swarm.prove();
        break;
      default: {
        const session = swarm.sessions.get(action.peer);
        if (session !== undefined) this.#performWith(session, action);
      }
    }
  }

  #performWith(session: PeerSession, action: Extract<MeshAction, { readonly peer: number }>): void {
    const { link } = session.peer;
    const channel = session.swarm.number;
    if (action.type === "take" || action.type === "send") this.#peers.links?.used(session);
    switch (action.type) {
      case "offer": {
        const { count } = action;
        const piece = action.piece ?? -1;
        if (count === undefined) link.send({ type: "offer", channel, piece });
        else link.send({ type: "offer-run", channel, piece, count });
        break;
      }
      case "take":
        this.#requests.request(session, { first: action.piece, count: action.count ?? 1 });
        break;
      case "pass":
        link.send({ type: "pass", channel });
        break;
      case "send":
        this.#uploads.start(session, { first: action.piece, count: action.count ?? 1 });
        break;
      case "stop":
        this.#uploads.stop(session, action.piece);
        break;
      case "cancel":
        this.#requests.cancel(session, [action.piece]);
        link.send({ type: "cancel", channel, piece: action.piece });
        break;
      case "abort":
        link.send({ type: "abort", channel, piece: action.piece });
        break;
      case "drop":
        this.#peers.leave(session);
        break;
    }
  }

  /** Cancels all transfers of a session that has ended. */
  #onSessionEnd(session: PeerSession): void {
    this.#requests.cancel(session);
    for (const piece of [...session.uploads.keys()]) this.#uploads.stop(session, piece);
  }
}
