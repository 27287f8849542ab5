// Keeps to the wait that a 429 or 503 announces. The delay also applies to later requests, so that the
// nodes of a cluster do not keep a rate-limited server busy.

import { hash } from "node:crypto";
import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { HttpClient, HttpResponse } from "../http-client.ts";
import { effectiveStatus } from "./announced-wait.ts";
import { localResponse } from "./local-response.ts";
import { readRetryAfter } from "./retries.ts";

export interface RetryAfterOptions {
  /** A request sleeps through a delay of up to this length. */
  readonly waitMsMax: number;
  readonly retriesMax: number;
}

/** A client is waiting, so only short delays are waited for, and only a few times. */
const briefly: RetryAfterOptions = { waitMsMax: 5_000, retriesMax: 2 };
/** For a client that retries by itself. */
const withoutRetries: RetryAfterOptions = { waitMsMax: 1_000, retriesMax: 0 };
/** Longer delays are cut to this, so that one wrong header cannot disable a registry for an hour. */
const delayMsMax = 300_000;
/** The time that a retry has to deliver data before others may try. */
const graceMs = 1_000;
/** After retries were in vain, requests in that scope neither sleep nor retry for this long. */
const persistentMs = 60_000;
/** An evicted entry costs one early request. */
const entriesMax = 10_000;
/** Headers that vary among the requests of one client. Any other may be a credential. */
const varyingHeaders = /^(accept.*|content-.*|if-.*|range|sampan-cache|trace(parent|state))$/;

export interface LimitedRequest {
  readonly method: string;
  readonly url: URL;
  /** The client's credential. One client's rate limit never delays another client. */
  readonly credential: string;
  /** True if a 429 covers all paths of the server. */
  readonly isOriginWide?: boolean;
  readonly signal?: AbortSignal | undefined;
}

interface Delay {
  readonly status: number;
  /** Monotonic time. */
  readonly until: number;
}

export class RetryAfter {
  readonly #clock: Clock;
  readonly #options: RetryAfterOptions;
  readonly #delays = new BoundedCache<string, Delay>({ max: entriesMax });
  /** Without this, a server that always asks for a short wait would hold each request of a pull. */
  readonly #persistent: BoundedCache<string, true>;

  constructor(clock: Clock, options = briefly) {
    this.#clock = clock;
    this.#options = options;
    this.#persistent = new BoundedCache({ max: entriesMax, clock, ttlMs: persistentMs });
  }

  /**
   * Calls `send` once no delay applies, and retries after a short one. During a long delay it returns
   * the server's last status, with the rest of the delay in Retry-After, without calling `send`.
   */
  async send(request: LimitedRequest, send: () => Promise<HttpResponse>): Promise<HttpResponse> {
    const { retriesMax, waitMsMax } = this.#options;
    let known: ReadonlyMap<number, string> | undefined;
    const keys = (): ReadonlyMap<number, string> => (known ??= keysOf(request));
    for (let retries = 0; ; retries++) {
      for (const key of this.#isUnused ? [] : keys().values()) {
        const delay = this.#delays.get(key);
        const leftMs = (delay?.until ?? 0) - this.#clock.monotonic();
        if (delay === undefined || leftMs <= 0) continue;
        if (leftMs > waitMsMax || this.#persistent.has(key))
          return delayedResponse(delay.status, leftMs);
        await this.#clock.sleep(leftMs, request.signal);
      }
      const response = await send();
      const status = effectiveStatus(response);
      if (status < 400 && this.#isUnused) return response;
      const key = keys().get(status);
      if (status < 400) for (const each of keys().values()) this.#persistent.delete(each);
      const delayMs = key === undefined ? null : readRetryAfter(this.#clock, response);
      if (key === undefined || delayMs === null) return response;
      this.#record(key, status, delayMs);
      if (retries > 0 && retries === retriesMax) this.#persistent.set(key, true);
      if (retries === retriesMax || delayMs > waitMsMax || this.#persistent.has(key))
        return response;
      response.discard();
    }
  }

  /** Returns true during a delay that applies to this request, and shortly after it. */
  isDelayed(request: LimitedRequest): boolean {
    if (this.#isUnused) return false;
    const since = this.#clock.monotonic() - graceMs;
    return [...keysOf(request).values()].some((key) => {
      return (this.#delays.get(key)?.until ?? since) > since;
    });
  }

  /** True if no server has announced a wait. A request then saves the computation of its keys. */
  get #isUnused(): boolean {
    return this.#delays.size === 0;
  }

  #record(key: string, status: number, delayMs: number): void {
    const until = this.#clock.monotonic() + Math.min(delayMs, delayMsMax);
    if (until <= (this.#delays.get(key)?.until ?? Number.NEGATIVE_INFINITY)) return;
    this.#delays.set(key, { status, until });
  }
}

/** Returns a client that retries nothing, and sends no request during a wait for the same credentials. */
export function withAnnouncedWaits(clock: Clock, http: HttpClient): HttpClient {
  const retryAfter = new RetryAfter(clock, withoutRetries);
  return {
    send: (request) => {
      const own = Object.entries(request.headers).filter(([name]) => !varyingHeaders.test(name));
      const limited = { ...request, credential: JSON.stringify([own, request.bodyCredential]) };
      return retryAfter.send(limited, () => http.send(request));
    },
    close: () => http.close(),
  };
}

/** Returns true for the URL of a request to a registry's token service. */
export function isTokenUrl({ searchParams }: URL): boolean {
  return searchParams.get("scope")?.startsWith("repository:") === true;
}

/**
 * Returns the scope of a delay for each status. A 429 covers a repository's manifests or its blobs,
 * for one method, because a registry may limit only manifest GETs. A 503 covers one URL, because a
 * proxy cache may still serve other content. Both cover all of a token service.
 */
function keysOf({
  credential,
  isOriginWide,
  method,
  url,
}: LimitedRequest): ReadonlyMap<number, string> {
  const client = hash("sha256", credential, "base64");
  const query = isTokenUrl(url) ? "" : url.search;
  return new Map([
    [429, `${client} ${method} 429 ${new URL(isOriginWide ? "/" : ".", url).href}${query}`],
    [503, `${client} ${method} 503 ${url.origin}${url.pathname}${query}`],
  ]);
}

function delayedResponse(status: number, leftMs: number): HttpResponse {
  const code = status === 429 ? "TOOMANYREQUESTS" : "UNAVAILABLE";
  const seconds = String(Math.ceil(leftMs / 1000));
  const message = `the server returned HTTP ${status}; retry in ${seconds} s`;
  return localResponse(status, { code, message }, { "retry-after": seconds });
}
