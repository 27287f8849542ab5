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

export class RequestLane<Item> {
  readonly group: number | null;
  /** Until this time, the lane takes no request while it is full. */
  floodedUntilMs = 0;
  /** The items before `#head` have been taken. */
  #items: (Item | null)[] = [];
  #head = 0;
  #inFlight = 0;
  #period = 0;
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

  /** True if more than one period of work waits. */
  get isFull(): boolean {
    return this.length > this.#perPeriod;
  }

  /** The time that the waiting requests need at the recent rate. */
  get backlogMs(): number {
    return (this.length / this.#perPeriod) * periodMs;
  }

  get #perPeriod(): number {
    return Math.max(perPeriodMin, this.#completed, this.#completedBefore);
  }

  hasRoom(): boolean {
    return this.group === null || this.#inFlight < this.#perPeriod;
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  takeOldest(): Item {
    const item = this.oldest;
    assert(item !== null, "the request lane is empty");
    this.#items[this.#head] = null;
    this.#head += 1;
    if (this.#head >= this.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  takeNewest(): Item {
    const item = this.#items.pop() ?? null;
    assert(item !== null, "the request lane is empty");
    return item;
  }

  begin(): void {
    this.#inFlight += 1;
  }

  end(nowMs: number): void {
    const period = Math.floor(nowMs / periodMs);
    if (period !== this.#period) {
      this.#completedBefore = period === this.#period + 1 ? this.#completed : 0;
      this.#completed = 0;
      this.#period = period;
    }
    this.#inFlight -= 1;
    this.#completed += 1;
  }
}
