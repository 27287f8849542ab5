// The tracker's list of one swarm's members, or of all agents. Handling a member's message takes
// constant time; a swarm's list is reconciled periodically.

import type { Env } from "@sampan/env";
import { Introductions, type MemberNumber } from "../../core/index.ts";
import type { Link } from "../../wire/link.ts";
import type { PeerAddress } from "../../wire/messages.ts";

/** Peers per response, which is as many as an agent dials at once. */
const introducedMax = 24;

export class Members {
  readonly #introductions: Introductions;
  readonly #numbers = new Map<Link, MemberNumber>();
  readonly #links = new Map<MemberNumber, Link>();
  #added = 0;

  constructor(env: Env) {
    this.#introductions = new Introductions(env.random.int(2 ** 32));
  }

  get count(): number {
    return this.#numbers.size;
  }

  /** True if there are too few members to fill a response. */
  get isShort(): boolean {
    return this.count <= introducedMax;
  }

  /** Returns a fresh random selection of peers for a member. */
  introduce(to: Link): PeerAddress[] {
    const found = this.#introductions.introduce(this.add(to), introducedMax);
    return found.flatMap((number) => {
      const link = this.#links.get(number);
      if (link === undefined || link.hello.address === "") return [];
      const { address, zone } = link.hello;
      return [{ node: link.node, address, zone }];
    });
  }

  /** Returns false if the link was not a member. */
  remove(link: Link): boolean {
    const number = this.#numbers.get(link);
    if (number === undefined) return false;
    this.#numbers.delete(link);
    this.#links.delete(number);
    this.#introductions.remove(number);
    return true;
  }

  /** Reconciles the list with the exchange, which receives the `leave` messages. */
  refresh(present: Iterable<{ readonly link: Link }>): void {
    const here = new Set<Link>();
    for (const { link } of present) {
      if (link.role !== "agent") continue;
      here.add(link);
      this.add(link);
    }
    for (const link of [...this.#numbers.keys()]) if (!here.has(link)) this.remove(link);
  }

  add(link: Link): MemberNumber {
    const known = this.#numbers.get(link);
    if (known !== undefined) return known;
    const number = this.#added;
    this.#added += 1;
    this.#numbers.set(link, number);
    this.#links.set(number, link);
    this.#introductions.add(number, link.hello.zone);
    return number;
  }
}
