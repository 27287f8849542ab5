// Dials neighbours with limited concurrency, one dial per node, and backoff after a failure.

import { type Env, errorMessage } from "@sampan/env";
import { Semaphore, SingleFlight } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { BoundedCache } from "@sampan/env/cache";
import type { Dialer, Link } from "../wire/link.ts";
import type { NodeId, PeerAddress } from "../wire/messages.ts";

const dialingMax = 8;
const dialMsMax = 5_000;
const backoff = { firstMs: 1_000, maxMs: 60_000 };
/** Maximum nodes in the backoff table. */
const failuresMax = 1_000;

interface Failure {
  readonly untilMs: number;
  readonly count: number;
}

export interface DialingDeps {
  readonly dialer: Dialer;
  readonly dialed: (link: Link) => void;
  /** Called after each dial, whatever its outcome. */
  readonly ended: (node: NodeId) => void;
}

export class NeighbourDialing {
  readonly #env: Env;
  readonly #deps: DialingDeps;
  readonly #slots = new Semaphore(dialingMax);
  /** The dials that are running or waiting for a slot. */
  readonly #dials = new SingleFlight<NodeId, void>();
  readonly #failures = new BoundedCache<NodeId, Failure>({ max: failuresMax });
  readonly #closing = new AbortController();

  constructor(env: Env, deps: DialingDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  /** Returns false if the node is being dialed or is backed off. */
  mayDial(node: NodeId): boolean {
    if (this.#dials.get(node) !== undefined) return false;
    const failure = this.#failures.get(node);
    return failure === undefined || failure.untilMs <= this.#env.clock.monotonic();
  }

  /** The queue needs no limit of its own, because each dial counts as a neighbour. */
  dial(peer: PeerAddress): void {
    void this.#dials.run(peer.node, async () => {
      await this.#slots.run(1, () => this.#dial(peer));
      this.#deps.ended(peer.node);
    });
  }

  close(): void {
    this.#closing.abort(new Error("the exchange is shutting down"));
  }

  async #dial({ node, address }: PeerAddress): Promise<void> {
    if (this.#closing.signal.aborted) return;
    const attempt = new AbortController();
    const stop = (): void => attempt.abort(this.#closing.signal.reason);
    this.#closing.signal.addEventListener("abort", stop, { once: true });
    const timer = this.#env.clock.timer(dialMsMax, () => {
      attempt.abort(new Error(`connection timed out after ${dialMsMax} ms`));
    });
    let link: Link | null = null;
    try {
      link = await this.#deps.dialer.dial(address, { node }, attempt.signal);
      this.#failures.delete(node);
    } catch (error) {
      this.#failed(node);
      this.#env.log.debug("cannot connect to a peer", { address, error: errorMessage(error) });
    } finally {
      timer.cancel();
      this.#closing.signal.removeEventListener("abort", stop);
    }
    if (link === null) return;
    if (this.#closing.signal.aborted) link.close("the node is shutting down");
    else this.#deps.dialed(link);
  }

  #failed(node: NodeId): void {
    const before = this.#failures.get(node)?.count ?? 0;
    const untilMs = this.#env.clock.monotonic() + backoffMs(backoff, before);
    this.#failures.set(node, { untilMs, count: before + 1 });
  }
}
