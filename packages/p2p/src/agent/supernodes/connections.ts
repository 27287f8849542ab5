// The agent's set of supernode connections: the configured addresses plus those that supernodes
// announce. A new supernode is used immediately, and a removed one is dropped.

import type { Env } from "@sampan/env";
import type { Link } from "../../wire/link.ts";
import { SupernodeConnection, type SupernodeConnectionDeps } from "./connection.ts";

export interface SupernodeConnectionsDeps extends SupernodeConnectionDeps {
  /**
   * Saves the addresses for the next start. Null if the operator fixed the list, in which case
   * announcements are ignored.
   */
  readonly saveAddresses: ((addresses: readonly string[]) => void) | null;
}

/** More connections than this cost more than they help. */
const connectionsMax = 64;

export class SupernodeConnections {
  readonly #env: Env;
  readonly #deps: SupernodeConnectionsDeps;
  readonly #connections = new Map<SupernodeConnection, AbortController>();
  readonly #running = new Set<Promise<void>>();
  #isRunning = false;

  constructor(env: Env, deps: SupernodeConnectionsDeps, addresses: readonly string[]) {
    this.#env = env;
    this.#deps = deps;
    for (const address of addresses) this.#add(address);
  }

  get all(): readonly SupernodeConnection[] {
    return [...this.#connections.keys()];
  }

  /** Applies a supernode's list of the other supernodes that it has reached. */
  follow(addresses: readonly string[]): void {
    const { saveAddresses } = this.#deps;
    if (saveAddresses === null || !this.#isRunning) return;
    const before = this.all;
    // Keep a connection whose first dial is pending: the sender may not have discovered it yet.
    const unnamed = before.filter(({ address, failure, link }) => {
      return link === null && failure !== null && !addresses.includes(address);
    });
    for (const connection of unnamed) this.#drop(connection);
    const known = new Set(before.flatMap(({ address, link }) => [address, link?.hello.address]));
    for (const address of addresses) if (!known.has(address)) this.#add(address);
    const isSame = before.length === this.#connections.size && unnamed.length === 0;
    if (!isSame) saveAddresses(this.all.map(({ address }) => address));
  }

  /** Maintains the connections until the signal aborts, then closes them. */
  async run(signal: AbortSignal): Promise<void> {
    this.#isRunning = true;
    for (const connection of this.#connections.keys()) this.#start(connection);
    const end = (): void => {
      this.#isRunning = false;
      for (const ending of this.#connections.values()) ending.abort(signal.reason);
    };
    if (signal.aborted) end();
    else
      await new Promise<void>((resolve) => {
        signal.addEventListener("abort", () => resolve(), { once: true });
      });
    end();
    await Promise.all(this.#running);
  }

  #add(address: string): void {
    if (this.#connections.size >= connectionsMax) return;
    const attach = (link: Link): void => this.#attach(connection, link);
    const connection = new SupernodeConnection(this.#env, { ...this.#deps, attach }, address);
    this.#connections.set(connection, new AbortController());
    if (this.#isRunning) this.#start(connection);
  }

  #start(connection: SupernodeConnection): void {
    const ending = this.#connections.get(connection);
    if (ending === undefined) return;
    const running = connection.run(ending.signal).then(() => void this.#running.delete(running));
    this.#running.add(running);
  }

  #drop(connection: SupernodeConnection): void {
    this.#connections.get(connection)?.abort(new Error("the supernode was removed from the list"));
    this.#connections.delete(connection);
  }

  /** Drops a second address of the same supernode, because the exchange has one link per node. */
  #attach(connection: SupernodeConnection, link: Link): void {
    const isTwice = this.all.some(
      (other) => other !== connection && other.link?.node === link.node,
    );
    if (isTwice) this.#drop(connection);
    else this.#deps.attach(link);
  }
}
