// Which peer of a region gets a read first. Whatever a follower does not answer goes to the leader.

import type { Clock } from "@sampan/env";
import type * as metapb from "../proto/metapb.ts";
import type { CommandName } from "./commands.ts";
import type { KnownRegion } from "./region-cache.ts";

/** `follower` takes followers and learners in turn, `mixed` the leader too. */
export type ReplicaRead = "leader" | "follower" | "mixed";

const reads: readonly CommandName[] = [
  "get",
  "batchGet",
  "scan",
  "rawGet",
  "rawBatchGet",
  "rawScan",
];
/** How long a store that has failed a follower read gets no other. */
const avoidMs = 3_000;

export class ReplicaSelector {
  readonly #clock: Clock;
  readonly #mode: ReplicaRead;
  /** By store, monotonic. */
  readonly #avoidedUntilMs = new Map<bigint, number>();
  #turn = 0;

  constructor(clock: Clock, mode: ReplicaRead) {
    this.#clock = clock;
    this.#mode = mode;
  }

  /** Null: the leader gets it. */
  follower({ leader, peers }: KnownRegion, command: CommandName): metapb.Peer | null {
    if (this.#mode === "leader" || peers.length < 2 || !reads.includes(command)) return null;
    const now = this.#clock.monotonic();
    const candidates = peers.filter(({ id, storeId }) => {
      if (id === leader.id) return this.#mode === "mixed";
      return (this.#avoidedUntilMs.get(storeId) ?? now) <= now;
    });
    this.#turn += 1;
    const peer = candidates[this.#turn % candidates.length];
    return peer === undefined || peer.id === leader.id ? null : peer;
  }

  avoid({ storeId }: metapb.Peer): void {
    this.#avoidedUntilMs.set(storeId, this.#clock.monotonic() + avoidMs);
  }
}
