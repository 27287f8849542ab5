// Decides which URLs go through the swarm: those that match a rule, and those that they redirect to.

import { type Reply, valueIn } from "./forward.ts";
import { matchesRule, type ProxyRule } from "./rules.ts";

/** The oldest target is forgotten first. */
const targetsMax = 1_024;

export class SharedUrls {
  readonly #rules: readonly ProxyRule[];
  /** The query is left out, because it may hold a signature. */
  readonly #targets = new Set<string>();

  constructor(rules: readonly ProxyRule[]) {
    this.#rules = rules;
  }

  has(url: URL): boolean {
    return this.#targets.has(keyOf(url)) || this.#rules.some((rule) => matchesRule(rule, url));
  }

  /** Adds the target if the reply redirects a shared URL. */
  follow(url: URL, { status, headers }: Reply): void {
    const location = status >= 300 && status < 400 ? valueIn(headers, "location") : undefined;
    if (location === undefined || !URL.canParse(location, url.href) || !this.has(url)) return;
    const key = keyOf(new URL(location, url));
    this.#targets.delete(key);
    const [oldest = ""] = this.#targets.add(key);
    if (this.#targets.size > targetsMax) this.#targets.delete(oldest);
  }
}

function keyOf({ origin, pathname }: URL): string {
  return `${origin}${pathname}`;
}
