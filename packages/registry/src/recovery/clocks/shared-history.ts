// Keeps this registry's history of the clock in the metadata store, and learns from those of the others.

import {
  type Clock,
  type Correction,
  isSaveDue,
  type SavedHistory,
  skewMsMax,
  type TrustedTime,
  trustedTime,
  withCorrection,
} from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import { commit } from "../target.store.ts";
import {
  type ClocksRecord,
  estimateHistory,
  putClocks,
  type Reading,
  readClocks,
} from "./clocks.store.ts";
import {
  correctionsFor,
  findPeer,
  followPeers,
  isGone,
  leapsInDoubt,
  type Peer,
  slowestTime,
} from "./peers.ts";

type Self = Pick<Reading, "instance" | "name">;

/** The asynchronous methods must not overlap. They throw if the store fails. */
export class SharedHistory {
  peers: readonly Peer[] = [];
  isResumed = false;
  readonly #clock: Clock;
  readonly #time: TrustedTime;
  readonly #self: Self;
  /** Any other correction in the history has yet to be stored. */
  readonly #stored = new WeakSet<Correction>();
  #saved: SavedHistory | null = null;
  #readMs = Number.NEGATIVE_INFINITY;
  /** The time at monotonic 0, as far as the other registries know. */
  #knownOriginMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, self: Self) {
    this.#clock = clock;
    this.#time = trustedTime(clock);
    trustedTime(clock).requireConfirmation();
    this.#self = self;
  }

  /** Continues from the last reading of any registry, because this one may be new. */
  async resume(store: Store): Promise<void> {
    if (this.isResumed) return;
    await withSnapshot(store, async (reader) => {
      const record = await readClocks(reader);
      const { readings, corrections } = record;
      const last = readings.at(-1);
      const history = last ? { ...last, corrections } : await estimateHistory(reader);
      if (history !== null) this.#time.resume(history);
      this.#knownOriginMs =
        Math.max(...readings.map(({ seenMs }) => seenMs)) - this.#clock.monotonic();
      this.#learn(record);
    });
    this.isResumed = true;
  }

  async read(store: Store): Promise<void> {
    this.#learn(await withSnapshot(store, readClocks));
  }

  /** True if other registries would take a time that is written now for an old one. */
  hasUnannouncedStepBack(): boolean {
    if (this.peers.length === 0) return false;
    return this.#clock.now() < this.#knownOriginMs + this.#clock.monotonic() - skewMsMax;
  }

  async saveIfDue(store: Store): Promise<void> {
    if (!isSaveDue(this.#saved, this.#now())) return;
    const saved = await commit(store, "record the time", async (transaction) => {
      const record = await readClocks(transaction);
      const now = this.#now();
      const { seenMs, leaps } = now.history;
      const gone = this.peers.filter(isGone);
      const others = this.#others(record).filter((reading) => !findPeer(gone, reading));
      const readings = [...others, { ...this.#self, seenMs, leaps }];
      putClocks(transaction, {
        readings,
        corrections: this.#merge(record, now.history.corrections),
      });
      return now;
    });
    const { history, monotonicMs } = saved;
    for (const correction of history.corrections) this.#stored.add(correction);
    this.#saved = saved;
    this.#knownOriginMs = history.seenMs - monotonicMs;
  }

  #learn(record: ClocksRecord): void {
    const { history, monotonicMs } = this.#now();
    this.peers = followPeers(this.peers, this.#others(record), monotonicMs - this.#readMs);
    this.#readMs = monotonicMs;
    for (const correction of record.corrections) this.#stored.add(correction);
    const found = [...history.corrections, ...correctionsFor(history, this.peers)];
    this.#time.amend({
      leaps: leapsInDoubt(history, this.peers),
      corrections: this.#merge(record, found),
    });
    this.#time.holdBack(slowestTime(this.peers));
  }

  #merge(record: ClocksRecord, own: readonly Correction[]): readonly Correction[] {
    const isLost = record.readings.length === 0;
    return own
      .filter((each) => isLost || !this.#stored.has(each))
      .reduce(withCorrection, record.corrections);
  }

  #others({ readings }: ClocksRecord): Reading[] {
    return readings.filter(({ instance }) => instance !== this.#self.instance);
  }

  #now(): SavedHistory {
    return { history: this.#time.history(), monotonicMs: this.#clock.monotonic() };
  }
}
