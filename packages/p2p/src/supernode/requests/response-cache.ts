// A short-lived cache of source responses. Concurrent callers share one request.

import type { Env } from "@sampan/env";

export interface ResponseCacheOptions<Value> {
  /** Beyond this many entries, the oldest are evicted. */
  readonly entriesMax: number;
  /** Returns a response's TTL, counted from the request. With 0, only current waiters share it. */
  readonly lifeMs: (answer: Value) => number;
}

interface Entry<Value> {
  readonly askedAt: number;
  /** Monotonic expiry time, or Infinity while the request is in flight. */
  untilMs: number;
  readonly answer: Promise<Value>;
  received?: Value;
}

export class ResponseCache<Value> {
  readonly #env: Env;
  readonly #options: ResponseCacheOptions<Value>;
  readonly #entries = new Map<string, Entry<Value>>();
  /** The cursor of `#sweep`. */
  #next = this.#entries.entries();

  constructor(env: Env, options: ResponseCacheOptions<Value>) {
    this.#env = env;
    this.#options = options;
  }

  /** Returns true if the response is cached or in flight. */
  has(key: string): boolean {
    return (this.#entries.get(key)?.untilMs ?? 0) > this.#env.clock.monotonic();
  }

  /** Returns the cached response, but not one in flight. */
  peek(key: string): Value | undefined {
    return this.has(key) ? this.#entries.get(key)?.received : undefined;
  }

  /**
   * Returns the cached response or calls `ask`. A failure reaches all waiters and is not cached.
   */
  get(key: string, ask: () => Promise<Value>): Promise<Value> {
    const now = this.#env.clock.monotonic();
    const known = this.#entries.get(key);
    if (known !== undefined && known.untilMs > now) return known.answer;
    this.#sweep(now);
    this.#evict(now);
    const entry: Entry<Value> = { askedAt: now, untilMs: Number.POSITIVE_INFINITY, answer: ask() };
    // Move the key to the end of the insertion order.
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.answer.then(
      (answer) => {
        entry.received = answer;
        entry.untilMs = entry.askedAt + this.#options.lifeMs(answer);
      },
      () => {
        entry.untilMs = 0;
      },
    );
    return entry.answer;
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }

  /**
   * Checks two entries per insertion and removes expired ones, even those after longer-lived
   * entries. A flood of denials thus neither fills memory nor evicts valid responses.
   */
  #sweep(now: number): void {
    for (let checks = 0; checks < 2; checks++) {
      const { done, value } = this.#next.next();
      if (done === true) {
        this.#next = this.#entries.entries();
        return;
      }
      const [key, { untilMs }] = value;
      if (untilMs <= now) this.#entries.delete(key);
    }
  }

  #evict(now: number): void {
    for (const [key, { untilMs }] of this.#entries) {
      if (untilMs > now && this.#entries.size < this.#options.entriesMax) return;
      this.#entries.delete(key);
    }
  }
}
