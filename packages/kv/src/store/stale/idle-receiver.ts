// This store's copies of the idle regions of each leader's store, including its own. A replica follows
// the timestamp that they share once it has applied the leader's index at the leader's epoch version.

import type { RegionActivity, RegionId, StoreId, Timestamp } from "../../core/index.ts";
import type { SharedSafeTs } from "../../core/safe-timestamps.ts";
import { SharedTs } from "../../core/shared-timestamps.ts";
import type { IdleAck, IdleUpdate } from "../../proto/replicationpb.ts";
import type { ReplicaTimes } from "./replica-times.ts";
import type { SafeTsPeers } from "./safe-ts-peers.ts";

export interface IdleReceiverDeps {
  readonly storeId: StoreId;
  readonly activity: RegionActivity;
  readonly peers: SafeTsPeers;
  readonly times: ReplicaTimes;
}

interface Copy {
  readonly session: Timestamp;
  sequence: bigint;
  silentRounds: number;
  readonly shared: SharedSafeTs;
  readonly regions: Map<RegionId, { term: number; version: number; index: number }>;
  /** All other replicas hibernate in the leader's term, and follow `shared`. */
  readonly unsettled: Set<RegionId>;
}

/** After this, another store's copy is dropped. If the store returns, it sends all its regions again. */
const silentRoundsMax = 60;

export class IdleReceiver {
  readonly #deps: IdleReceiverDeps;
  readonly #copies = new Map<StoreId, Copy>();

  constructor(deps: IdleReceiverDeps) {
    this.#deps = deps;
    deps.activity.onChange((id) => {
      for (const { regions, unsettled } of this.#copies.values()) {
        if (regions.has(id)) unsettled.add(id);
      }
    });
  }

  /** Returns null for an update that was overtaken. */
  receive(from: StoreId, update: IdleUpdate): IdleAck | null {
    const { base, indexes, sequence, session, terms, versions } = update;
    let copy = this.#copies.get(from);
    if (copy?.session === session && sequence <= copy.sequence) return null;
    if (base === 0n) copy = this.#begin(from, session);
    if (copy?.session !== session || copy.sequence < base) {
      return { sequence: 0n, refused: [] };
    }
    copy.sequence = sequence;
    copy.silentRounds = 0;
    for (const id of update.left.concat(update.regions)) this.#remove(copy, Number(id));
    for (const [at, id] of update.regions.entries()) {
      const [term, version] = [Number(terms[at]), Number(versions[at])];
      copy.regions.set(Number(id), { term, version, index: Number(indexes[at]) });
      copy.unsettled.add(Number(id));
    }
    copy.shared.raise(update.timestamp);
    return { sequence, refused: this.#settle(copy) };
  }

  /** Call this in each of the store's own rounds. */
  expire(): void {
    for (const [store, copy] of this.#copies) {
      copy.silentRounds += 1;
      if (copy.silentRounds > silentRoundsMax && store !== this.#deps.storeId) this.#drop(store);
    }
  }

  /** Returns the regions that are not in the leader's term. */
  #settle({ regions, shared, unsettled }: Copy): bigint[] {
    const { activity, peers, times } = this.#deps;
    const refused: bigint[] = [];
    for (const id of unsettled) {
      const promise = regions.get(id);
      if (promise === undefined || peers.termOf(id) !== promise.term) refused.push(BigInt(id));
      else if (times.join(id, promise, shared) && !activity.isAwake(id)) unsettled.delete(id);
    }
    return refused;
  }

  #begin(from: StoreId, session: Timestamp): Copy {
    const { storeId, times } = this.#deps;
    this.#drop(from);
    const shared: SharedSafeTs = from === storeId ? times.idle : new SharedTs();
    const start = { session, sequence: 0n, silentRounds: 0, shared };
    const copy: Copy = { ...start, regions: new Map(), unsettled: new Set() };
    this.#copies.set(from, copy);
    return copy;
  }

  #drop(store: StoreId): void {
    const copy = this.#copies.get(store);
    if (copy === undefined) return;
    for (const id of copy.regions.keys()) this.#remove(copy, id);
    this.#copies.delete(store);
  }

  #remove({ regions, shared, unsettled }: Copy, id: RegionId): void {
    regions.delete(id);
    unsettled.delete(id);
    this.#deps.times.leave(id, shared);
  }
}
