// Keeps project usage up to date in the background. It counts projects without a limit for display,
// makes the usage exact after a first limit was set (usage-count.store.ts), and releases the reservations
// of blobs that were garbage collected (quota-reservations.store.ts). Any number of processes may run it.

import type { Env } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { transactionGoneMs } from "@sampan/kv/txn";
import { type Loop, loop, withSnapshot } from "../../base/index.ts";
import { type PendingLink, refreshReservations } from "./quota-reservations.store.ts";
import { hasUnnotedEvents, noteChangedUsages } from "./usage-changes.store.ts";
import { type DueCount, type ListedCount, listDueCounts, storeCount } from "./usage-count.store.ts";

const idleMs = 1_000;
const failedMs = 10_000;
/**
 * This process must have seen a project's first limit for this long, on the monotonic clock, before
 * it counts: no push that began without the limit may still be running.
 */
const seenMsMin = transactionGoneMs + 2_000;
/** Projects per round. Further projects wait for the next round. */
const duePage = 256;
/**
 * The pause after a count that is only for display, as a multiple of its duration. If a large
 * project changes constantly, counting takes about 2% of the time.
 */
const restShare = 50;
/** A longer pause is not slept, so that it does not delay the next round. */
const shortRestMs = 200;
/**
 * The time that one round spends on projects that were never counted, as after an upgrade. They have
 * no usage to show, so they are counted without those pauses.
 */
const firstCountsMsMax = 500;
/** The pause between two passes over all reservations. */
const refreshIntervalMs = 5_000;
/** The time that one round spends on reservations. A longer pass continues in the next round. */
const refreshMsMax = 20;

export function createUsageCounter(env: Env, deps: { readonly store: Store }): Loop {
  const counter = new UsageCounter(env, deps.store);
  const run = (signal: AbortSignal) => counter.round(signal);
  return loop({
    name: "update of storage usage",
    effects: "none",
    everyMs: idleMs,
    retry: failedMs,
    run,
  });
}

class UsageCounter {
  readonly #env: Env;
  readonly #store: Store;
  /** When each count request for a first limit was first seen, in monotonic milliseconds. */
  #seen = new Map<string, number>();
  /**
   * The requests found in the current pass. Replaces `#seen` afterwards, dropping finished ones.
   */
  #met = new Map<string, number>();
  /** Where the next round begins. */
  #after: string | null = null;
  /** Monotonic milliseconds. */
  #restsUntilMs = 0;
  /** The last project counted for display. The next in name order goes first (round robin). */
  #last = "";
  /** Where the pass over reservations continues; null between two passes. */
  #refreshFrom: PendingLink | null = null;
  /** Monotonic milliseconds. */
  #refreshDueMs = 0;

  constructor(env: Env, store: Store) {
    this.#env = env;
    this.#store = store;
  }

  async round(signal: AbortSignal): Promise<void> {
    const [hasEvents, waiting] = await withSnapshot(this.#store, (reader) =>
      Promise.all([hasUnnotedEvents(reader), listDueCounts(reader, { after: null, limit: 1 })]),
    );
    for (let more = hasEvents; more && !signal.aborted;) {
      const noted = await noteChangedUsages(this.#store);
      more = noted.ok && noted.value;
    }
    await this.#refreshReservations();
    const isIdle = !hasEvents && waiting.length === 0 && this.#after === null;
    const due = isIdle ? [] : await this.#listDue();
    for (const count of due.filter((one) => one.isLimited && this.#isRipe(one))) {
      if (!signal.aborted) await storeCount(this.#store, count);
    }
    if (this.#after === null) {
      this.#seen = this.#met;
      this.#met = new Map();
    }
    await this.#countFirst(due, signal);
    const shown = due.filter(({ isLimited, isFirst }) => !isLimited && !isFirst);
    const isNext = ({ project }: DueCount) => project > this.#last;
    const inTurn = [...shown.filter(isNext), ...shown.filter((one) => !isNext(one))];
    for (const count of inTurn) if (!signal.aborted) await this.#countToShow(count, signal);
  }

  async #refreshReservations(): Promise<void> {
    const { clock } = this.#env;
    const untilMs = clock.monotonic() + refreshMsMax;
    while (clock.monotonic() >= this.#refreshDueMs && clock.monotonic() < untilMs) {
      const next = await refreshReservations(this.#store, this.#refreshFrom);
      if (!next.ok) return;
      this.#refreshFrom = next.value;
      if (next.value === null) this.#refreshDueMs = clock.monotonic() + refreshIntervalMs;
    }
  }

  async #countFirst(due: readonly ListedCount[], signal: AbortSignal): Promise<void> {
    const { clock } = this.#env;
    const untilMs = clock.monotonic() + firstCountsMsMax;
    for (const count of due.filter(({ isFirst }) => isFirst)) {
      if (signal.aborted || clock.monotonic() >= untilMs) return;
      await storeCount(this.#store, count);
    }
  }

  async #countToShow(count: DueCount, signal: AbortSignal): Promise<void> {
    const { clock } = this.#env;
    const startedMs = clock.monotonic();
    if (startedMs < this.#restsUntilMs) return;
    await storeCount(this.#store, count);
    this.#last = count.project;
    const restMs = (clock.monotonic() - startedMs) * restShare;
    if (restMs <= shortRestMs) await sleepUnlessAborted(this.#env.clock, restMs, signal);
    else this.#restsUntilMs = clock.monotonic() + restMs;
  }

  #isRipe({ note }: DueCount): boolean {
    const nowMs = this.#env.clock.monotonic();
    const sinceMs = this.#seen.get(note) ?? nowMs;
    this.#met.set(note, sinceMs);
    return nowMs - sinceMs >= seenMsMin;
  }

  async #listDue(): Promise<readonly ListedCount[]> {
    return withSnapshot(this.#store, async (snapshot) => {
      const page = { after: this.#after, limit: duePage };
      const due = await listDueCounts(snapshot, page);
      this.#after = due.length < duePage ? null : (due.at(-1)?.project ?? null);
      return due;
    });
  }
}
