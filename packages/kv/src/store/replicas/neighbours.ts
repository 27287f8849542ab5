// Tracks the health of the stores that share a region with this one. Hibernated Raft groups send
// no heartbeats, so each store sends one keepalive to each neighbour, however many regions they
// share.

import type { Clock, Env } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { newMessage } from "@sampan/raft";
import type { StoreId } from "../../core/index.ts";
import { healthyNode, type NodeHealth, type PdLink } from "../../multiraft/fitness.ts";
import type { NodeState } from "../../multiraft/hibernation.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { PdLinkMeter } from "./pd-link.ts";

/** The group ID of keepalives, which belong to no single region. */
export const noRegion = 0;
/** The keepalive interval. A store counts as down after three are missed. */
const keepaliveMs = 300;
const silentMs = 1_000;

export function keepalive(from: StoreId, health: NodeHealth): Envelope {
  const message = newMessage("heartbeat", 0, { from });
  return { group: noRegion, message, about: Buffer.alloc(0), health };
}

export interface NeighbourWorld {
  readonly all: () => Iterable<StoreId>;
  /** The stores with a full or hung disk. This store may be one of them. */
  readonly stuck: () => readonly StoreId[];
  /** Called when the state of a store has changed. */
  readonly changed: () => void;
  /** Called with the state of this store's link, before each round of keepalives. */
  readonly setPdLink: (link: PdLink) => void;
}

export class Neighbours {
  readonly pdLink = new PdLinkMeter();
  readonly #clock: Clock;
  readonly #log: Env["log"];
  readonly #sendKeepalive: (store: StoreId) => void;
  /** Each store's last keepalive, and when it arrived on the monotonic clock. */
  readonly #last = new Map<StoreId, { readonly health: NodeHealth; readonly atMs: number }>();
  /** The stores that are not up. */
  #states: ReadonlyMap<StoreId, NodeState> = new Map();

  constructor({ clock, log }: Env, sendKeepalive: (store: StoreId) => void) {
    this.#clock = clock;
    this.#log = log;
    this.#sendKeepalive = sendKeepalive;
  }

  heard(store: StoreId, health: NodeHealth): void {
    this.#last.set(store, { health, atMs: this.#clock.monotonic() });
  }

  /** Returns null if the store is silent. */
  healthOf(store: StoreId): NodeHealth | null {
    return this.isSilent(store) ? null : (this.#last.get(store)?.health ?? healthyNode);
  }

  /** Returns true if no keepalive has arrived from the store recently. */
  isSilent(store: StoreId): boolean {
    return (this.#last.get(store)?.atMs ?? 0) < this.#clock.monotonic() - silentMs;
  }

  /** Unlike `isSilent`, it changes only together with a call of `changed`. */
  stateOf(store: StoreId): NodeState {
    return this.#states.get(store) ?? "up";
  }

  /** The stores that say that they cannot reach PD, which they cannot tell PD themselves. */
  get cutFromPd(): readonly StoreId[] {
    return [...this.#last.keys()].filter((store) => this.healthOf(store)?.pdLink === "cut");
  }

  /** Sends keepalives and reports silent stores until the signal is aborted. */
  async run(
    { all, changed, setPdLink, stuck }: NeighbourWorld,
    signal: AbortSignal,
  ): Promise<void> {
    const run = (): undefined => {
      // A store that has missed a membership change does not know all the leaders that wait for it.
      const heard = [...this.#last.keys()].filter((store) => !this.isSilent(store));
      const stores = new Set([...all(), ...heard]);
      setPdLink(this.#checkPdLink(stores));
      for (const store of stores) this.#sendKeepalive(store);
      const states = new Map<StoreId, NodeState>(stuck().map((store) => [store, "stuck"]));
      for (const store of stores) if (this.isSilent(store)) states.set(store, "down");
      const areKnown = [...states].every(([store, state]) => this.stateOf(store) === state);
      if (areKnown && states.size === this.#states.size) return;
      this.#states = states;
      changed();
    };
    await runPeriodically(this.#clock, { intervalMs: keepaliveMs, run }, signal);
  }

  #checkPdLink(stores: ReadonlySet<StoreId>): PdLink {
    const before = this.pdLink.state;
    this.pdLink.tick([...stores].map((store) => this.healthOf(store)?.pdLink));
    const { state } = this.pdLink;
    if (state === "cut" && before !== "cut") {
      this.#log.warn("cannot reach the placement driver: moving leaders to the stores that can");
    } else if (state === "up" && before === "probation") {
      this.#log.info("the link to the placement driver has recovered: accepting leaders again");
    }
    return state;
  }
}
