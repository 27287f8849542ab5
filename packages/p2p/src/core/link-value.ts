// Ranks an agent's links and its candidates for new ones: which to dial, to replace and to keep.

import type { Ms, SwarmNumber } from "./mesh.ts";

export interface Candidate<Node> {
  readonly node: Node;
  /** 0 for the same rack, 1 for the same zone, 2 otherwise. */
  readonly distance: number;
}

/** A link to another agent, or a dial that has reserved a place for one. */
export interface NeighbourLink<Node> extends Candidate<Node> {
  /** True if this node opened it. */
  dialed: boolean;
  /** Infinity while the dial is running. */
  openedAt: Ms;
  /** The swarms that both nodes are in. */
  readonly shared: Set<SwarmNumber>;
  /** When it last opened, left a swarm or carried a message outside one. */
  activeAt: Ms;
  /** When it last shared a blob that this node was downloading. */
  neededAt: Ms;
  /** When a piece was last requested on it, by either side. */
  usedAt: Ms;
}

/** A new link has this long to show its use before it can be replaced. */
const trialMs = 2_000;
/** A link counts as needed or used for this long, which bridges the gap between two layers. */
export const recentMs = 10_000;
/** One link in this many goes to a distant node, so that pieces cross zones. */
const distantEvery = 4;
/** A blob that fewer neighbours share may be rare. */
export const holdersMin = 8;

export function isBusy({ neededAt, usedAt }: NeighbourLink<unknown>, now: Ms): boolean {
  return now - Math.max(neededAt, usedAt) < recentMs;
}

/** Picks up to `count` nodes: the nearest ones, and a share of the most distant. */
export function mostlyNear<One extends Candidate<unknown>>(
  all: readonly One[],
  count: number,
): One[] {
  if (count <= 0) return [];
  const sorted = all.toSorted((a, b) => a.distance - b.distance);
  if (sorted.length <= count) return sorted;
  const distant = Math.round(count / distantEvery);
  return [...sorted.slice(0, count - distant), ...sorted.slice(sorted.length - distant)];
}

/**
 * Returns the link whose loss costs least, or null if all are on trial. `holders` gives the number
 * of neighbours that share a link's rarest blob.
 */
export function leastUseful<Node>(
  links: readonly NeighbourLink<Node>[],
  holders: (link: NeighbourLink<Node>) => number,
  now: Ms,
): NeighbourLink<Node> | null {
  const distant = links.filter(({ distance }) => distance === 2).length;
  // Distant links go first while there are more than their share, and last otherwise.
  const direction = distant * distantEvery > links.length ? -1 : 1;
  const ranked = links
    .filter(({ openedAt }) => now - openedAt >= trialMs)
    .map((link) => ({
      link,
      rarity: isBusy(link, now) ? 1 / Math.min(holders(link), holdersMin) : 0,
      place: link.distance === 2 ? direction : 0,
    }))
    .sort((a, b) => a.rarity - b.rarity || a.place - b.place || a.link.usedAt - b.link.usedAt);
  return ranked[0]?.link ?? null;
}
