// Tracks which stores have a full disk, and applies core/region/full-peers.ts to the regions that this
// store leads. Stores report a full disk in the `reject` flag of their keepalives, which a store that
// does not know it ignores.

import type { Clock } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import {
  blockingStore,
  type DiskState,
  peersToHold,
  type Region,
  type StoreId,
  Sweep,
  staysVoter,
} from "../../core/index.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import type { FullStore } from "../write-limits.ts";
import { noRegion } from "./neighbours.ts";
import { regionOfSnapshot } from "./region-replica.ts";
import type { Replicas } from "./replicas.ts";

/** A store that has sent no keepalive for this long is absent. */
const reportMs = 3_000;
/** A full store that is absent gets no entries for this long, because it may be restarting. */
const restartMs = 60_000;
const intervalMs = 100;
/** While a disk is full, each interval visits this many regions besides those that are awake. */
const sweptMax = 64;

export class FullDisks {
  readonly #clock: Clock;
  readonly #storeId: StoreId;
  readonly #isOwnFull: () => boolean;
  /** When each store's last keepalive arrived, on the monotonic clock. */
  readonly #heardMs = new Map<StoreId, number>();
  readonly #full = new Set<StoreId>();

  constructor(clock: Clock, storeId: StoreId, isOwnFull: () => boolean) {
    this.#clock = clock;
    this.#storeId = storeId;
    this.#isOwnFull = isOwnFull;
  }

  /** Returns the envelope to send in place of this one. */
  stamp(envelope: Envelope): Envelope {
    if (envelope.group !== noRegion || !this.#isOwnFull()) return envelope;
    return { ...envelope, message: { ...envelope.message, reject: true } };
  }

  receive({ group, message }: Envelope): void {
    if (group !== noRegion) return;
    this.#heardMs.set(message.from, this.#clock.monotonic());
    if (message.reject) this.#full.add(message.from);
    else this.#full.delete(message.from);
  }

  /**
   * Returns true for a snapshot that this store has no space for, unless the region needs it for a
   * quorum. A leader may send one before it has learnt of the full disk, or just after its election.
   */
  refuses({ message }: Envelope): boolean {
    if (message.snapshot === null || !this.#isOwnFull()) return false;
    const region = regionOfSnapshot(message.snapshot.data);
    const isVoter = region.peers.some(({ id, role }) => id === message.to && role !== "learner");
    return !isVoter || blockingStore(region, this.#stateOf) === null;
  }

  /** Returns the full store that keeps the region from accepting new values, or null. */
  blocking(region: Region | null): FullStore | null {
    if (region === null || !this.#isAnyFull()) return null;
    const id = blockingStore(region, this.#stateOf);
    if (id !== null) return { id, isResigning: false };
    return this.#isOwnFull() ? { id: this.#storeId, isResigning: true } : null;
  }

  readonly isFull = (store: StoreId): boolean => this.#stateOf(store) === "full";

  /** Holds back the entries for full followers, and gives up the leaders of a full store. */
  async run(replicas: Replicas, signal: AbortSignal): Promise<void> {
    const { awake, held } = replicas;
    const sweep = new Sweep(() => held.values());
    let wasAnyFull = false;
    const run = (): undefined => {
      for (const store of this.#full)
        if (this.#silenceMs(store) > restartMs) this.#full.delete(store);
      const isAnyFull = this.#isAnyFull();
      if (isAnyFull) {
        const active = [...awake.groups].flatMap(({ id }) => held.byId(id) ?? []);
        for (const each of new Set(active.concat(sweep.take(sweptMax))))
          this.#steer(replicas, each);
      } else if (wasAnyFull) for (const each of held.values()) this.#steer(replicas, each);
      wasAnyFull = isAnyFull;
    };
    await runPeriodically(this.#clock, { intervalMs, delayMs: intervalMs, run }, signal);
  }

  #steer(replicas: Replicas, region: Region): void {
    const group = replicas.group(region.id);
    if (group === null) return;
    const { progress, role } = group.node.status;
    if (role !== "leader") return;
    const held = peersToHold(region, this.#storeId, this.#stateOf, (peer) => {
      const match = progress.get(peer)?.match ?? 0;
      return { match, needsSnapshot: match + 1 < group.storage.firstIndex };
    });
    for (const { id, storeId } of region.peers) {
      const wasFull = this.#full.has(storeId) && this.#stateOf(storeId) === "absent";
      group.node.holdAppends(id, wasFull || held.includes(id));
    }
    if (this.blocking(region)?.isResigning !== true) return;
    const heirs = region.peers.filter((peer) => {
      const isUsable = this.#stateOf(peer.storeId) === "usable";
      return isUsable && staysVoter(peer) && replicas.isCurrent(region.id, peer.id);
    });
    for (const { id } of heirs) if (replicas.handOver(region.id, id)) return;
  }

  #silenceMs(store: StoreId): number {
    return this.#clock.monotonic() - (this.#heardMs.get(store) ?? -Infinity);
  }

  // hot path
  #isAnyFull(): boolean {
    return this.#full.size > 0 || this.#isOwnFull();
  }

  readonly #stateOf = (store: StoreId): DiskState => {
    if (store === this.#storeId) return this.#isOwnFull() ? "full" : "usable";
    if (this.#silenceMs(store) > reportMs) return "absent";
    return this.#full.has(store) ? "full" : "usable";
  };
}
