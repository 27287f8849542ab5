// hot path
// The waiting requests of one lane of the request queue, and the limit on its requests in flight.

import { assert } from "@sampan/env";

/**
 * A Raft group may have as many writes in flight as it has completed in this time. More would only wait
 * inside Raft, ahead of commits, where they can no longer be refused.
 */
const periodMs = 500;
/** A slow disk, network or CPU needs large batches. */
const perPeriodMin = 256;
/** On a starved CPU, large batches make every step of a transaction take a second. */
const starvedPerPeriodMin = 128;

export class RequestLane<Item extends { readonly count: number; readonly arrivedMs: number }> {
  readonly group: number | null;
  /** True if the lane is behind because of the CPU, and not because of a disk or the network. */
  isStarved = false;
  /** The items before `#head` have been taken. */
  #items: (Item | null)[] = [];
  #head = 0;
  /** The number of requests in the items. */
  #waiting = 0;
  #inFlight = 0;
  #periodStartMs = Number.NEGATIVE_INFINITY;
  #completed = 0;
  #completedBefore = 0;

  constructor(group: number | null) {
    this.group = group;
  }

  get length(): number {
    return this.#items.length - this.#head;
  }

  get oldest(): Item | null {
    return this.#items[this.#head] ?? null;
  }

  get isIdle(): boolean {
    return this.#inFlight === 0 && this.length === 0;
  }

  /** The latest request ended at this time, or at most a period later. */
  get periodStartMs(): number {
    return this.#periodStartMs;
  }

  /** Returns true if the waiting requests need more than this time at the recent rate. */
  needsLongerThan(ms: number): boolean {
    return this.#waiting * periodMs > this.#completedBefore * ms;
  }

  hasRoom(): boolean {
    if (this.group === null) return true;
    if (this.isStarved)
      return this.#inFlight < Math.max(starvedPerPeriodMin, this.#completedBefore);
    return this.#inFlight < Math.max(perPeriodMin, this.#completed, this.#completedBefore);
  }

  push(item: Item): void {
    this.#items.push(item);
    this.#waiting += item.count;
  }

  /** Restores the order of arrival, after items were pushed a second time. */
  sort(): void {
    const items = this.#items.filter((item) => item !== null);
    this.#items = items.sort((a, b) => a.arrivedMs - b.arrivedMs);
    this.#head = 0;
  }

  takeOldest(): Item {
    const item = this.oldest;
    assert(item !== null, "the request lane is empty");
    this.#items[this.#head] = null;
    this.#head += 1;
    this.#waiting -= item.count;
    if (this.#head >= this.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  takeNewest(): Item {
    const item = this.#items.pop() ?? null;
    assert(item !== null, "the request lane is empty");
    this.#waiting -= item.count;
    return item;
  }

  begin(): void {
    this.#inFlight += 1;
  }

  end(nowMs: number): void {
    const elapsedMs = nowMs - this.#periodStartMs;
    if (elapsedMs >= periodMs) {
      this.#completedBefore = Math.floor((this.#completed * periodMs) / elapsedMs);
      this.#completed = 0;
      this.#periodStartMs = nowMs;
    }
    this.#inFlight -= 1;
    this.#completed += 1;
  }
}
