// The free space of the stores. A full store has only its reserve left: its writes still succeed, and
// the product must keep new data away from it. The Raft messages show whether it does, and the report
// counts that among the faults, as `full-hand-over` and `full-left-behind`.

import type { StoreId } from "@sampan/kv/core";
import type { Envelope } from "@sampan/kv/store";
import type { Faults } from "../faults/faults.ts";

const capacity = 100n << 30n;
/** A leader normally answers each heartbeat response of a lagging follower with entries. */
const unansweredMin = 4;

interface FullDisk {
  /** The number of faults that keep the disk full. */
  fills: number;
  /** For each region in which the store lags, its heartbeat responses since its last entries. */
  readonly unanswered: Map<number, number>;
}

export class DiskSpace {
  readonly #faults: Faults;
  readonly #full = new Map<StoreId, FullDisk>();
  /** The highest commit index of each region in a message, while a store is full. */
  readonly #commits = new Map<number, number>();

  constructor(faults: Faults) {
    this.#faults = faults;
  }

  /** Returns the function that frees the space again. */
  fill(store: StoreId): () => void {
    const disk = this.#full.get(store) ?? { fills: 0, unanswered: new Map() };
    disk.fills += 1;
    this.#full.set(store, disk);
    return () => {
      disk.fills -= 1;
      if (disk.fills === 0) this.#full.delete(store);
    };
  }

  isFull(store: StoreId): boolean {
    return this.#full.has(store);
  }

  /** Returns what the store reports to PD. */
  usageOf(store: StoreId) {
    const isFull = this.isFull(store);
    return { capacity, available: capacity / (isFull ? 100n : 2n), isFull };
  }

  /** Returns true if the store is full, and the region's leader sends it heartbeats but no entries. */
  isLeftBehind(store: StoreId, region: number): boolean {
    return (this.#full.get(store)?.unanswered.get(region) ?? 0) >= unansweredMin;
  }

  /** Call this for each message that a store sends. */
  sent(from: StoreId, to: StoreId, { group, message }: Envelope): void {
    if (this.#full.size === 0) return;
    const { commit, type } = message;
    const highest = Math.max(commit, this.#commits.get(group) ?? 0);
    this.#commits.set(group, highest);
    if (type === "timeout-now" && this.isFull(from)) this.#faults.add("full-hand-over");
    const unanswered = this.#full.get(to)?.unanswered;
    if (type === "append" || type === "snapshot") unanswered?.delete(group);
    if (type !== "heartbeat") return;
    // A heartbeat's commit index is at most the follower's last entry.
    if (commit < highest) unanswered?.set(group, unanswered.get(group) ?? 0);
    else unanswered?.delete(group);
  }

  /** Call this for each message that arrives. */
  arrived(from: StoreId, { group, message }: Envelope): void {
    if (message.type !== "heartbeat-response") return;
    const unanswered = this.#full.get(from)?.unanswered;
    const count = unanswered?.get(group);
    if (count === undefined) return;
    unanswered?.set(group, count + 1);
    if (count + 1 === unansweredMin) this.#faults.add("full-left-behind");
  }
}
