// Tracks which machines of a cluster can reach each other. It applies to Raft messages and to RPCs.

import type { Clock, Env } from "@sampan/env";
import type { Faults } from "../faults/faults.ts";
import type { Block, Host, Outage } from "../faults/outages.ts";
import { delayMsBetween, type Sites } from "./sites.ts";

/** One direction between two hosts. */
export class Link {
  readonly #clock: Clock;
  readonly #distanceMs: number;
  #blockedUntilMs = 0;
  #dropsUntilMs = 0;

  constructor(clock: Clock, distanceMs: number) {
    this.#clock = clock;
    this.#distanceMs = distanceMs;
  }

  /** The least time that a message takes if it is sent now and not lost. */
  get delayMs(): number {
    return this.heldMs + this.#distanceMs;
  }

  /** The time until the link passes traffic again. */
  get heldMs(): number {
    return Math.max(0, this.#blockedUntilMs - this.#clock.monotonic());
  }

  /** True if a message that is sent now is lost. */
  get drops(): boolean {
    return this.#clock.monotonic() < this.#dropsUntilMs;
  }

  block(untilMs: number, drops: boolean): void {
    this.#blockedUntilMs = Math.max(this.#blockedUntilMs, untilMs);
    if (drops) this.#dropsUntilMs = Math.max(this.#dropsUntilMs, untilMs);
  }
}

export class Network {
  readonly #env: Env;
  readonly #faults: Faults;
  readonly #sites: Sites | null;
  readonly #links = new Map<Host, Map<Host, Link>>();

  constructor(env: Env, faults: Faults, sites: Sites | null = null) {
    this.#env = env;
    this.#faults = faults;
    this.#sites = sites;
  }

  link(from: Host, to: Host): Link {
    const known = this.#links.get(from)?.get(to);
    if (known !== undefined) return known;
    const distanceMs = this.#sites === null ? 0 : delayMsBetween(this.#sites, from, to);
    const link = new Link(this.#env.clock, distanceMs);
    this.#links.set(from, new Map(this.#links.get(from)).set(to, link));
    return link;
  }

  /** Schedules the outages. All of them end within `durationMs`. */
  injectFaults(outages: readonly Outage[], durationMs: number): void {
    const { clock } = this.#env;
    const endMs = clock.monotonic() + durationMs;
    for (const { atMs, blocks, hosts, type } of outages) {
      this.#faults.schedule(this.#env, { type, of: hosts.join(", "), atMs }, () => {
        for (const block of blocks) clock.timer(block.atMs, () => this.#block(block, endMs));
      });
    }
  }

  #block({ directions, drops, forMs }: Block, endMs: number): void {
    const untilMs = Math.min(this.#env.clock.monotonic() + forMs, endMs);
    for (const [from, to] of directions) this.link(from, to).block(untilMs, drops);
  }
}
