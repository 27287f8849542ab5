// Decides which URLs go through the swarm: those that match a rule, and those that they redirect to.

import { BoundedCache } from "@sampan/env/cache";
import { urlCharsMax } from "../files/file-request.ts";
import {
  type OriginRequest,
  type ProxyExchange,
  type Reply,
  requestHeaders,
  valueIn,
} from "./forward.ts";
import { matchesRule, type ProxyRule } from "./rules.ts";

const targetsMax = 1_024;

export class SharedUrls {
  readonly #rules: readonly ProxyRule[];
  /** The query is left out, because it may hold a signature. */
  readonly #targets = new BoundedCache<string, true>({ max: targetsMax });
  /** By client and exact target, until the client follows the redirect. */
  readonly #referrers = new BoundedCache<string, OriginRequest>({ max: targetsMax });

  constructor(rules: readonly ProxyRule[]) {
    this.#rules = rules;
  }

  has(url: URL): boolean {
    return this.#targets.has(keyOf(url)) || this.#rules.some((rule) => matchesRule(rule, url));
  }

  /** Returns this client's request that was redirected to the URL, and forgets it. */
  takeReferrer(exchange: ProxyExchange): OriginRequest | null {
    const key = visitOf(exchange, exchange.url);
    const referrer = this.#referrers.get(key) ?? null;
    this.#referrers.delete(key);
    return referrer;
  }

  /** Adds the target if the reply redirects a shared URL. A chain keeps its first referrer. */
  follow(
    exchange: ProxyExchange,
    { status, headers }: Reply,
    referrer: OriginRequest | null,
  ): void {
    const { method, request, url } = exchange;
    if (method !== "GET" && method !== "HEAD") return;
    const location = status >= 300 && status < 400 ? valueIn(headers, "location") : undefined;
    if (location === undefined || !URL.canParse(location, url.href) || !this.has(url)) return;
    const target = new URL(location, url);
    if (target.href.length > urlCharsMax) return;
    this.#targets.set(keyOf(target), true);
    const first = referrer ?? { url, headers: requestHeaders(request) };
    this.#referrers.set(visitOf(exchange, target), first);
  }
}

function visitOf({ request }: ProxyExchange, url: URL): string {
  return `${request.socket.remoteAddress} ${keyOf(url)}${url.search}`;
}

function keyOf({ origin, pathname }: URL): string {
  return `${origin}${pathname}`;
}
