// Counts the requests that a node has refused, and decides from them whether it is overloaded.

import type { Counter, Env } from "@sampan/env";

/** The reasons for a refusal, with their messages. client-go looks for "deadline is exceeded". */
export const refusalMessages = {
  wait: "the server is overloaded: the request waited too long to start",
  memory: "the server is overloaded: pending requests have reached their memory limit",
  expired: "deadline is exceeded",
  cancelled: "the client has cancelled the request",
} as const;

export type Refusal = keyof typeof refusalMessages;

/** This is as long as client-go's longest backoff, so that the state does not flap with its retries. */
const overloadedForMs = 10_000;

export class OverloadMeter {
  /** The number of requests that were refused since the start. */
  refusals = 0;
  readonly #env: Env;
  readonly #refused: Counter;
  #overloadedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(env: Env) {
    this.#env = env;
    this.#refused = env.metrics.counter("sampan_kv_refused_requests_total", {
      help: "Requests dropped unserved: for overload (wait, memory), or as expired or cancelled.",
      labels: ["reason"],
    });
  }

  /** True if the node has recently refused a request that its client still wanted. */
  get isOverloaded(): boolean {
    return this.#env.clock.monotonic() < this.#overloadedUntilMs;
  }

  count(reason: Refusal, requests = 1): void {
    this.refusals += requests;
    this.#refused.add(requests, { reason });
    if (reason === "expired" || reason === "cancelled") return;
    if (!this.isOverloaded) this.#env.log.warn("overloaded: refusing some requests", { reason });
    this.#overloadedUntilMs = this.#env.clock.monotonic() + overloadedForMs;
  }
}
