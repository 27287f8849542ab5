// Concurrency limits. At the limit a request is rejected, not queued, because the client can retry.
// `PerClientLimit` also bounds each client's share, so that a stalled client cannot block the
// others.

import { assert, type Gauge } from "@sampan/env";

export class ConcurrencyLimit {
  readonly #max: number;
  readonly #gauge: Pick<Gauge, "set">;
  #inside = 0;

  /** `gauge` reports the permits in use. */
  constructor(max: number, gauge: Pick<Gauge, "set">) {
    this.#max = max;
    this.#gauge = gauge;
  }

  /**
   * Returns false if too few permits are left. After true, call `leave` once with the same number.
   */
  enter(permits = 1): boolean {
    if (this.#inside + permits > this.#max) return false;
    this.#inside += permits;
    this.#gauge.set(this.#inside);
    return true;
  }

  leave(permits = 1): void {
    assert(this.#inside >= permits, "left a gate that was not entered");
    this.#inside -= permits;
    this.#gauge.set(this.#inside);
  }
}

/** A concurrency limit with an additional limit per client. */
export class PerClientLimit {
  readonly #total: ConcurrencyLimit;
  readonly #shareMax: number;
  /** The permits that each client holds. A client without any has no entry. */
  readonly #shares = new Map<string, number>();

  constructor(total: ConcurrencyLimit, shareMax: number) {
    this.#total = total;
    this.#shareMax = shareMax;
  }

  /**
   * Returns `no-share` if the client is at its own limit, or `full` if the total limit is reached.
   */
  enter(client: string): "entered" | "no-share" | "full" {
    const share = this.#shares.get(client) ?? 0;
    if (share >= this.#shareMax) return "no-share";
    if (!this.#total.enter()) return "full";
    this.#shares.set(client, share + 1);
    return "entered";
  }

  /** Call it once for every `entered`. */
  leave(client: string): void {
    const share = this.#shares.get(client);
    assert(share !== undefined, "left a gate that was not entered");
    if (share === 1) this.#shares.delete(client);
    else this.#shares.set(client, share - 1);
    this.#total.leave();
  }
}
