// Finds the nodes that have a blob which another supernode owns, as after a failover. Agents announce
// a blob only to its owner (core/division.ts). exchange/announcer.ts is the other end.

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import { announcingElsewhere, askedForMs, type Division } from "../../core/division.ts";
import { isFileId } from "../../wire/file-id.ts";
import type { Link } from "../../wire/link.ts";

/** The wait for responses. Counting steps leaves out the time in which this process did not run. */
const wait = { steps: 5, stepMs: 50 };
/** Downloaders renew their tickets, so the agents are asked again before they withdraw the blob. */
const repeatMs = askedForMs / 2;
/** At this limit, the oldest search may be repeated early. */
const searchesMax = 4_096;

/** The agents that use the same division. There is usually one such group. */
interface Group {
  readonly key: string;
  readonly division: Division;
  readonly agents: Set<Link>;
}

export class SeederSearch {
  readonly #clock: Clock;
  readonly #groups = new Map<string, Group>();
  readonly #byLink = new Map<Link, Group>();
  readonly #searches: BoundedCache<Digest, { done: Promise<void>; divisions: number }>;
  /** The count of `division` messages, and its value at each agent's last one. */
  #divisions = 0;
  readonly #dividedAt = new WeakMap<Link, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#searches = new BoundedCache({ clock, max: searchesMax, ttlMs: repeatMs });
  }

  /** Handles `division`. An agent that has sent none announces every blob. */
  divided(link: Link, division: Division): void {
    this.gone(link);
    const key = JSON.stringify([division.own, division.others]);
    const group = this.#groups.get(key) ?? { key, division, agents: new Set<Link>() };
    group.agents.add(link);
    this.#groups.set(key, group);
    this.#byLink.set(link, group);
    this.#dividedAt.set(link, ++this.#divisions);
  }

  gone(link: Link): void {
    const group = this.#byLink.get(link);
    this.#byLink.delete(link);
    if (group?.agents.delete(link) && group.agents.size === 0) this.#groups.delete(group.key);
  }

  /** Resolves when the agents have had time to announce the blob, or at once for its owner. */
  async find(digest: Digest): Promise<void> {
    if (this.#groups.size === 0 || isFileId(digest)) return;
    const known = this.#searches.peek(digest);
    const search = known ?? { done: Promise.resolve(), divisions: 0 };
    if (known === undefined) this.#searches.set(digest, search);
    if (search.divisions < this.#divisions) {
      // A repeated search asks only the agents that have connected or changed their division since.
      const agents = announcingElsewhere<Link>(this.#groups.values(), digest).filter(
        (link) => (this.#dividedAt.get(link) ?? 0) > search.divisions,
      );
      search.divisions = this.#divisions;
      if (agents.length > 0) search.done = this.#ask(agents, digest);
    }
    await search.done;
  }

  async #ask(agents: readonly Link[], digest: Digest): Promise<void> {
    for (const link of agents) link.send({ type: "who-has", digest });
    for (let step = 0; step < wait.steps; step++) await this.#clock.sleep(wait.stepMs);
  }
}
