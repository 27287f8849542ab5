// Decides when an operation tries a follower in place of a leader that does not respond. In TiKV, the
// followers of a hibernated region hold no election until a request reaches one of them, and until
// then PD names the lost leader. A follower that is not elected redirects the client.

import { type Peer, PeerRole } from "../../proto/metapb.ts";
import type { KnownRegion } from "./region-cache.ts";

/** A single quick failure is usually a broken stream, and the leader is tried again first. */
const quickMsMax = 1_000;

interface Failures {
  /** The store that failed last, and how often in a row. */
  readonly storeId: bigint;
  readonly count: number;
  /** The position in the round of the followers. */
  turn: number;
}

export class LostLeaders {
  readonly #byRegion = new Map<bigint, Failures>();

  /** Records that a peer of the region did not respond. */
  add({ id }: KnownRegion, { storeId }: Peer): void {
    const known = this.#byRegion.get(id);
    const count = known?.storeId === storeId ? known.count + 1 : 1;
    this.#byRegion.set(id, { storeId, count, turn: known?.turn ?? 0 });
  }

  /** Returns null if the request should go to the leader. `elapsedMs` is the operation's age. */
  followerToTry({ id, leader, peers }: KnownRegion, elapsedMs: number): Peer | null {
    const failures = this.#byRegion.get(id);
    if (failures?.storeId !== leader.storeId) return null;
    if (failures.count === 1 && elapsedMs < quickMsMax) return null;
    const followers = peers.filter(({ role, storeId }) => {
      return storeId !== leader.storeId && role !== PeerRole.learner;
    });
    // After each round of the followers, the leader gets a turn, because it may be back.
    failures.turn += 1;
    return followers[(failures.turn - 1) % (followers.length + 1)] ?? null;
  }
}
