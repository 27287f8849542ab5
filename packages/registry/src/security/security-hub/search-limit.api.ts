// Limits how many walks over the scanned images run at once, and for how long.

import type { Env } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { type ApiReply, failed } from "../../access/index.ts";

const runningMax = 2;
const waitingMax = 32;
/** Includes the time in the queue, so that the requests of clients that gave up do not pile up. */
const timeoutMs = 5 * 60_000;

export class SearchLimit {
  readonly #env: Env;
  readonly #slots = new Semaphore(runningMax);
  readonly #shutdown = new AbortController();

  constructor(env: Env) {
    this.#env = env;
  }

  /** `search` must throw soon after its signal is aborted. */
  async run<Body = never>(
    search: (signal: AbortSignal) => Promise<ApiReply<Body>>,
  ): Promise<ApiReply<Body>> {
    if (this.#slots.waiting >= waitingMax) {
      const message = "too many vulnerability searches are in progress; try again later";
      return failed("too-many-requests", message, { "Retry-After": "5" });
    }
    const timeout = new AbortController();
    const timer = this.#env.clock.timer(timeoutMs, () => timeout.abort());
    const shutdown = this.#shutdown.signal;
    const signal = AbortSignal.any([timeout.signal, shutdown]);
    try {
      return await this.#slots.run(1, () => search(signal));
    } catch (error) {
      if (!signal.aborted || error !== signal.reason) throw error;
      if (shutdown.aborted) return failed("unavailable", "the registry is shutting down");
      const message = `the search did not finish in ${timeoutMs / 1000} s; narrow it to a project`;
      return failed("unavailable", message);
    } finally {
      timer.cancel();
    }
  }

  /** Aborts all searches, so that a shutdown need not wait for them. */
  close(): void {
    this.#shutdown.abort();
  }
}
