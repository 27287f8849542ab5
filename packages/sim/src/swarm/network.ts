// Carries control messages and pieces between simulated nodes. A control message queues after the
// data in a busy uplink's buffers. Messages from one node arrive in the order in which they were
// sent. Each node has one thread, on which messages and other work wait their turn.

import type { MeshEvent, Ms, PieceRun } from "@sampan/p2p/core";
import { EventWheel } from "./event-wheel.ts";
import { type Flow, FluidLinks } from "./fluid-links.ts";
import { bytesOf, type Layer } from "./image.ts";
import type { SwarmCosts } from "./settings.ts";

export interface PieceFlow extends Flow, PieceRun {
  readonly layer: Layer;
  /** The pieces of the run that have been stopped. */
  readonly stopped: number[];
  startedAt: Ms;
}

export function newFlow(from: number, to: number, layer: Layer, run: PieceRun): PieceFlow {
  return {
    from,
    to,
    up: null,
    down: null,
    layer,
    first: run.first,
    count: run.count,
    stopped: [],
    startedAt: 0,
    left: bytesOf(layer, run),
    rate: 0,
    since: 0,
    alarmAt: Number.POSITIVE_INFINITY,
    isOver: false,
  };
}

type Payload = MeshEvent | PieceFlow | (() => void);

const kinds = { message: 0, alarm: 1, call: 2, wake: 3, handle: 4 } as const;

export interface NetworkEnds {
  readonly message: (node: number, event: MeshEvent) => void;
  readonly piece: (flow: PieceFlow) => void;
  readonly wake: (node: number) => void;
}

export class Network {
  readonly wheel = new EventWheel<Payload>();
  readonly links: FluidLinks<PieceFlow>;
  readonly #costs: SwarmCosts;
  readonly #ends: NetworkEnds;
  /** When each node's last control message leaves it, so that none overtakes another. */
  readonly #departures: Ms[] = [];
  readonly #rates: number[] = [];
  /** When each node's thread has finished its queued work. */
  readonly #busyUntil: Ms[] = [];

  constructor(costs: SwarmCosts, ends: NetworkEnds) {
    this.#costs = costs;
    this.#ends = ends;
    this.links = new FluidLinks((flow, at) => this.wheel.set(at, kinds.alarm, 0, flow));
  }

  get now(): Ms {
    return this.wheel.now;
  }

  /** Takes wire rates in bits per second. */
  addNode(upRate: number, downRate: number): number {
    const perMs = this.#costs.goodput / 8 / 1000;
    this.#departures.push(0);
    this.#busyUntil.push(0);
    this.#rates.push(upRate * perMs);
    return this.links.addNode(upRate * perMs, downRate * perMs);
  }

  sendMessage(from: number, to: number, event: MeshEvent): void {
    const { queuedBytes, roundTripMs } = this.#costs;
    const isBusy = this.links.sending(from).length > 0;
    const waits = isBusy ? queuedBytes / (this.#rates[from] ?? 1) : 0;
    const leavesAt = Math.max(this.now + waits, this.#departures[from] ?? 0);
    this.#departures[from] = leavesAt;
    this.wheel.set(leavesAt + roundTripMs / 2, kinds.message, to, event);
  }

  /** Queues work on a node's thread, and returns when it will be done. */
  charge(node: number, cpuMs: Ms): Ms {
    const doneAt = Math.max(this.#busyUntil[node] ?? 0, this.now) + cpuMs;
    this.#busyUntil[node] = doneAt;
    return doneAt;
  }

  call(at: Ms, action: () => void): void {
    this.wheel.set(at, kinds.call, 0, action);
  }

  wake(at: Ms, node: number): void {
    this.wheel.set(at, kinds.wake, node);
  }

  /** Processes events until `end`. Returns false if none remain. */
  run(end: Ms): boolean {
    const { wheel } = this;
    while (wheel.next(end)) {
      const { kind, number, payload } = wheel;
      if (kind === kinds.message) {
        wheel.set(this.charge(number, this.#costs.wordMs), kinds.handle, number, payload);
      } else if (kind === kinds.handle) this.#ends.message(number, payload as MeshEvent);
      else if (kind === kinds.wake) this.#ends.wake(number);
      else if (kind === kinds.call) (payload as () => void)();
      else if (this.links.ring(payload as PieceFlow, wheel.now)) {
        this.#ends.piece(payload as PieceFlow);
      }
    }
    return wheel.size > 0;
  }
}
