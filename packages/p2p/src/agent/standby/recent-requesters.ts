// Remembers which neighbours have asked for a layer that this node lacks, to introduce them to each other.
// Nodes that start at different times may have no link, and each would read the layer from the registry.

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Link } from "../../wire/link.ts";
import type { NodeId, PeerAddress } from "../../wire/messages.ts";
import { type LayerName, requestersMax } from "../../wire/standby-messages.ts";
import type { Neighbours } from "./neighbours.ts";

/** Beyond this, the layer that was least recently asked for is forgotten. */
const layersMax = 1_024;
const rememberMs = 3_600_000;

export class RecentRequesters {
  readonly #neighbours: Neighbours;
  /** The earliest requesters of each layer, which are the likeliest to have it. */
  readonly #requesters: BoundedCache<string, readonly NodeId[]>;

  constructor(clock: Clock, neighbours: Neighbours) {
    this.#neighbours = neighbours;
    this.#requesters = new BoundedCache({ max: layersMax, clock, ttlMs: rememberMs });
  }

  /** Records the requester, and returns the others that are still neighbours. */
  introduce(requester: Link, { bytes, digest, registry }: LayerName): PeerAddress[] {
    const key = `${digest} ${bytes} ${registry}`;
    const known = this.#requesters.get(key) ?? [];
    const links = this.#neighbours.links.filter(({ node }) => known.includes(node));
    const nodes = new Set([...links, requester].map(({ node }) => node));
    this.#requesters.set(key, [...nodes].slice(0, requestersMax));
    return links.flatMap(({ node, hello: { address, zone } }) =>
      node === requester.node || address === "" ? [] : { node, address, zone },
    );
  }
}
