// Supernode discovery. Supernodes share this address list, which agents follow. A new one
// needs the address of any other and is then soon known to all.
//
// A supernode announces only those that it has reached itself, so gossip cannot keep a dead one
// listed.

import { type Env, errorCode, errorMessage, type Timer } from "@sampan/env";
import { dialInTime } from "../wire/dial-in-time.ts";
import type { Dialer, Link } from "../wire/link.ts";
import type { Message, NodeId } from "../wire/messages.ts";

/** The most addresses that fit in one message. */
const othersMax = 64;
/** Maximum unreachable addresses that are recorded. */
const missingMax = 1_000;
const visitEveryMs = 30_000;
/** Retry interval while a configured supernode has not been found. */
const searchEveryMs = 5_000;
const visitMs = 5_000;
/** A supernode unreachable for this long is dropped. It announces itself if it returns. */
const forgetMs = 3_600_000;

export interface RosterDeps {
  /** This node's ID. */
  readonly node: NodeId;
  readonly dialer: Dialer;
  /** Called when `addresses` changes. */
  readonly changed: () => void;
}

export class Roster {
  readonly #env: Env;
  readonly #deps: RosterDeps;
  /** The configured `host:port` addresses. They may include this supernode. */
  readonly #given: readonly string[];
  readonly #signal: AbortSignal;
  /** Monotonic time of the last contact, by address. */
  readonly #reached = new Map<string, number>();
  /** Maps a dialed address to the name under which that supernode is listed. */
  readonly #names = new Map<string, string>();
  readonly #own = new Set<string>();
  /** Addresses whose last dial failed. */
  readonly #missing = new Set<string>();
  /** Addresses being contacted now. */
  readonly #visited = new Set<string>();

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: RosterDeps, given: readonly string[], signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#given = given;
    this.#signal = signal;
  }

  /** `host:port` of each other supernode. */
  get addresses(): readonly string[] {
    return [...this.#reached.keys()];
  }

  /** The configured or discovered supernodes whose last dial failed. */
  get unreachable(): readonly string[] {
    return this.#toVisit().filter((address) => this.#missing.has(address));
  }

  /**
   * Handles an inbound link from another supernode: the two exchange their lists. If `take` accepts
   * a message instead, the link stays open until the other side closes it.
   */
  accept(link: Link, take: (message: Message) => boolean = () => false): void {
    const limit = this.#limit(link);
    link.receive((message) => {
      if (take(message)) limit.cancel();
      if (message.type !== "supernodes") return;
      link.send({ type: "supernodes", addresses: this.addresses });
      // Dial its advertised address, because agents must be able to reach it there.
      this.#hear([link.hello.address, ...message.addresses]);
    });
  }

  async run(): Promise<void> {
    while (!this.#signal.aborted) {
      await Promise.all(this.#toVisit().map((address) => this.#visit(address)));
      this.#forget();
      const isSearching = this.#given.some((address) => !this.#isFound(address));
      const pauseMs = isSearching ? searchEveryMs : visitEveryMs;
      await this.#env.clock.sleep(pauseMs, this.#signal).catch(() => undefined);
    }
  }

  #toVisit(): string[] {
    return [...this.#given.filter((address) => !this.#isFound(address)), ...this.addresses];
  }

  #isFound(given: string): boolean {
    return this.#own.has(given) || this.#reached.has(this.#names.get(given) ?? given);
  }

  #hear(addresses: readonly string[]): void {
    for (const address of addresses) {
      if (address !== "" && !this.#reached.has(address)) void this.#visit(address);
    }
  }

  async #visit(address: string): Promise<void> {
    const isFull = this.#visited.size >= othersMax;
    if (this.#own.has(address) || this.#visited.has(address) || isFull) return;
    this.#visited.add(address);
    try {
      const dial = { address, expected: { role: "supernode" }, ms: visitMs } as const;
      const link = await dialInTime(this.#env, this.#deps.dialer, dial, this.#signal);
      this.#missing.delete(address);
      if (link.node !== this.#deps.node) await this.#talk(address, link);
      else {
        this.#own.add(address);
        link.close("the node connected to itself");
      }
    } catch (error) {
      this.#miss(address, error);
    } finally {
      this.#visited.delete(address);
    }
  }

  #miss(address: string, error: unknown): void {
    if (this.#signal.aborted || this.#missing.has(address) || this.#missing.size >= missingMax) {
      return;
    }
    this.#missing.add(address);
    if (!this.#given.includes(address)) return;
    const next = "; copy its `cluster` directory to this supernode before the first start";
    const reason = errorMessage(error) + (errorCode(error) === "untrusted" ? next : "");
    this.#env.log.warn("cannot connect to another supernode", { supernode: address, reason });
  }

  async #talk(address: string, link: Link): Promise<void> {
    this.#limit(link);
    let others: readonly string[] | null = null;
    link.receive((message) => {
      if (message.type !== "supernodes") return;
      others = message.addresses;
      link.close("supernode lists exchanged");
    });
    link.send({ type: "supernodes", addresses: this.addresses });
    await link.closed;
    if (others === null) return;
    this.#name(address, link.hello.address || address);
    this.#hear(others);
  }

  /** Rendezvous hashing needs one name per supernode: its advertised address, if reachable. */
  #name(address: string, own: string): void {
    const name = this.#missing.has(own) ? address : own;
    this.#names.set(address, name);
    if (name === address) this.#reach(address);
    else {
      this.#hear([own]);
      if (this.#reached.delete(address)) this.#deps.changed();
    }
  }

  #reach(name: string): void {
    const isNew = !this.#reached.has(name);
    if (isNew && this.#reached.size >= othersMax) return;
    this.#reached.set(name, this.#env.clock.monotonic());
    if (!isNew) return;
    this.#env.log.info("discovered another supernode", { supernode: name });
    this.#deps.changed();
  }

  #forget(): void {
    const oldest = this.#env.clock.monotonic() - forgetMs;
    const gone = [...this.#reached].filter(([, reachedAt]) => reachedAt < oldest);
    for (const [name] of gone) {
      this.#reached.delete(name);
      this.#env.log.warn("removed a supernode that was unreachable for an hour", {
        supernode: name,
      });
    }
    if (gone.length > 0) this.#deps.changed();
  }

  /** Closes the link after a timeout, since the exchange of lists is short. */
  #limit(link: Link): Timer {
    const timer = this.#env.clock.timer(visitMs, () =>
      link.close("timed out waiting for a response"),
    );
    void link.closed.then(() => timer.cancel());
    return timer;
  }
}
