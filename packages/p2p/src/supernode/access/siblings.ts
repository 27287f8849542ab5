// Links to the other supernodes, on which this one passes on what registries have allowed. Nothing
// waits for them: a supernode that misses a message asks the registry itself.

import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { isLoopbackName } from "../../source/registry-location.ts";
import { dialInTime } from "../../wire/dial-in-time.ts";
import type { Dialer, Link } from "../../wire/link.ts";
import type { MessageOf, NodeId } from "../../wire/messages.ts";

export interface SiblingsDeps {
  /** This node's ID. */
  readonly node: NodeId;
  readonly dialer: Dialer;
}

const dialMs = 5_000;
const redialMs = 5_000;

export class Siblings {
  readonly #env: Env;
  readonly #deps: SiblingsDeps;
  readonly #signal: AbortSignal;
  readonly #outbound = new Set<Link>();
  /** The addresses for which `#maintain` is running. */
  readonly #maintained = new Set<string>();
  #addresses: readonly string[] = [];

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: SiblingsDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
  }

  /** This node's position among the linked supernodes, from 0. */
  get rank(): number {
    return [...this.#outbound].filter(({ node }) => node < this.#deps.node).length;
  }

  /** Sets the addresses of the other supernodes. */
  follow(addresses: readonly string[]): void {
    this.#addresses = addresses;
    for (const address of addresses)
      if (!this.#maintained.has(address)) void this.#maintain(address);
  }

  send(message: MessageOf<"manifest-allowed" | "image-allowed">): void {
    // On another machine, a loopback name means another registry.
    const isLocal = isLoopbackName(message.registry);
    for (const link of this.#outbound) {
      if (!isLocal || isLoopbackName(link.address)) link.send(message);
    }
  }

  /** Resolves when the link has closed, and closes it if this supernode stops first. */
  async hold(link: Link): Promise<void> {
    const close = (): void => link.close("the supernode is shutting down");
    if (this.#signal.aborted) close();
    this.#signal.addEventListener("abort", close, { once: true });
    await link.closed;
    this.#signal.removeEventListener("abort", close);
  }

  async #maintain(address: string): Promise<void> {
    this.#maintained.add(address);
    while (this.#addresses.includes(address) && !this.#signal.aborted) {
      await this.#connect(address).catch((error: unknown) => {
        const fields = { supernode: address, reason: errorMessage(error) };
        this.#env.log.debug("cannot share permissions with another supernode", fields);
      });
      await sleepUnlessAborted(this.#env.clock, redialMs, this.#signal);
    }
    this.#maintained.delete(address);
  }

  async #connect(address: string): Promise<void> {
    const dial = { address, expected: { role: "supernode" }, ms: dialMs } as const;
    const link = await dialInTime(this.#env, this.#deps.dialer, dial, this.#signal);
    link.receive(() => undefined);
    if (!link.supports("share-permissions")) return link.close("permissions cannot be shared");
    link.send({ type: "share-permissions" });
    this.#outbound.add(link);
    await this.hold(link);
    this.#outbound.delete(link);
  }
}
