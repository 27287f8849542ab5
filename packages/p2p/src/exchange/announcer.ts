// Announces an agent's swarms to its supernodes.

import type { Digest } from "@sampan/oci/model";
import type { Swarm } from "./membership.ts";
import type { Peer } from "./peer-session.ts";

export interface AnnouncerDeps {
  readonly swarms: ReadonlyMap<Digest, Swarm>;
  /** Does nothing if the swarm has a session with the peer. */
  readonly enter: (swarm: Swarm, peer: Peer) => void;
}

export class Announcer {
  readonly #deps: AnnouncerDeps;
  readonly #supernodes = new Set<Peer>();

  constructor(deps: AnnouncerDeps) {
    this.#deps = deps;
  }

  get supernodes(): Peer[] {
    return [...this.#supernodes];
  }

  connected(supernode: Peer): void {
    this.#supernodes.add(supernode);
    for (const swarm of this.#deps.swarms.values()) this.#deps.enter(swarm, supernode);
  }

  disconnected(peer: Peer): void {
    this.#supernodes.delete(peer);
  }

  announce(swarm: Swarm): void {
    for (const supernode of this.#supernodes) this.#deps.enter(swarm, supernode);
  }

  /** Enters the swarms that a supernode has left again. */
  sweep(): void {
    for (const swarm of this.#deps.swarms.values()) this.announce(swarm);
  }
}
