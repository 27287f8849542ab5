// Chooses the peer that gets a read first. A read that fails on a follower goes to the leader.

import type { Clock } from "@sampan/env";
import type * as metapb from "../../proto/metapb.ts";
import type { CommandName } from "./commands.ts";
import type { KnownRegion } from "./region-cache.ts";

/** `follower` uses followers and learners round-robin; `mixed` includes the leader. */
export type ReplicaRead = "leader" | "follower" | "mixed";

const reads: readonly CommandName[] = [
  "get",
  "batchGet",
  "scan",
  "rawGet",
  "rawBatchGet",
  "rawScan",
];
/** How long a store is skipped after it fails a follower read. */
const avoidMs = 3_000;

export class ReplicaSelector {
  readonly #clock: Clock;
  readonly #mode: ReplicaRead;
  /** Monotonic times by store ID. */
  readonly #avoidedUntilMs = new Map<bigint, number>();
  #turn = 0;

  constructor(clock: Clock, mode: ReplicaRead) {
    this.#clock = clock;
    this.#mode = mode;
  }

  /** Returns the follower to try, or null to use the leader. */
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
