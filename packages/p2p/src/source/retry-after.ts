// Honours Retry-After on 429 and 503. The delay also applies to later requests, so that the nodes
// of a cluster do not keep a rate-limited registry busy.

import { createHash } from "node:crypto";
import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { type HttpResponse, readRetryAfter } from "@sampan/oci/remote";

/** A client is waiting, so only short delays are waited for, and only a few times. */
const waitMsMax = 5_000;
const retriesMax = 2;
/** Longer delays are cut to this, so that one wrong header cannot disable a registry for days. */
const delayMsMax = 300_000;
/** The time that a retry has to deliver data before others may try. */
const graceMs = 1_000;
/** An evicted entry costs one early request. */
const entriesMax = 10_000;

export interface LimitedRequest {
  readonly method: string;
  readonly url: URL;
  /** The client's credential. One client's rate limit never delays another client. */
  readonly credential: string;
  readonly signal: AbortSignal;
}

interface Delay {
  readonly status: number;
  /** Monotonic time. */
  readonly until: number;
}

export class RetryAfter {
  readonly #clock: Clock;
  readonly #delays = new BoundedCache<string, Delay>({ max: entriesMax });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `send` once no delay applies, and retries after a short Retry-After. During a long delay
   * it returns the registry's last status without calling `send`.
   */
  async send(request: LimitedRequest, send: () => Promise<HttpResponse>): Promise<HttpResponse> {
    const keys = keysOf(request);
    for (let retries = 0; ; retries++) {
      for (const key of keys.values()) {
        const delay = this.#delays.get(key);
        if (delay === undefined) continue;
        const leftMs = delay.until - this.#clock.monotonic();
        if (leftMs > waitMsMax) return delayedResponse(delay.status, leftMs);
        if (leftMs > 0) await this.#clock.sleep(leftMs, request.signal);
      }
      const response = await send();
      const key = keys.get(response.status);
      const delayMs = key === undefined ? null : readRetryAfter(this.#clock, response);
      if (key === undefined || delayMs === null) return response;
      this.#record(key, response.status, delayMs);
      if (retries === retriesMax || delayMs > waitMsMax) return response;
      response.discard();
    }
  }

  /** Returns true during a delay that applies to this request, and shortly after it. */
  isDelayed(request: Omit<LimitedRequest, "signal">): boolean {
    const since = this.#clock.monotonic() - graceMs;
    return [...keysOf(request).values()].some((key) => {
      return (this.#delays.get(key)?.until ?? since) > since;
    });
  }

  #record(key: string, status: number, delayMs: number): void {
    const until = this.#clock.monotonic() + Math.min(delayMs, delayMsMax);
    if (until <= (this.#delays.get(key)?.until ?? Number.NEGATIVE_INFINITY)) return;
    this.#delays.set(key, { status, until });
  }
}

/**
 * Returns the scope of a delay for each status. A 429 covers a repository's manifests or its blobs,
 * for one method, because a registry may limit only manifest GETs. A 503 covers one URL, because a
 * proxy cache may still serve other content.
 */
function keysOf({
  credential,
  method,
  url,
}: Omit<LimitedRequest, "signal">): ReadonlyMap<number, string> {
  const client = createHash("sha256").update(credential).digest("base64");
  return new Map([
    [429, `${client} ${method} ${new URL(".", url).href}${url.search}`],
    [503, `${client} ${method} ${url.href}`],
  ]);
}

function delayedResponse(status: number, leftMs: number): HttpResponse {
  const code = status === 429 ? "TOOMANYREQUESTS" : "UNAVAILABLE";
  const message = `the registry returned HTTP ${status}; retry in ${Math.ceil(leftMs / 1000)} s`;
  const body = Buffer.from(JSON.stringify({ errors: [{ code, message }] }));
  return {
    status,
    header: () => null,
    async *stream() {
      yield body;
    },
    bytes: async () => body,
    discard: () => undefined,
  };
}
