// hot path
// Per-key latches for read-modify-write commands: one holder per key, in FIFO order.

import type { Maybe } from "../engine/engine.ts";
import { nameOf } from "./transactional/sorted-names.ts";

export class Latches {
  /** The tail of each key's queue. A key without a holder or waiter has no entry. */
  readonly #lasts = new Map<string, Holder>();
  /** The ranges [from, to) that are held or waited for. */
  readonly #ranges = new Map<Holder, { readonly from: string; readonly to: string }>();
  #count = 0;

  /** The number of callers that hold latches or wait for them. */
  get count(): number {
    return this.#count;
  }

  /**
   * Calls `run` while holding all the keys, and needs no promise if they are free and `run` needs none.
   * A caller joins all its queues in one synchronous step, so two callers cannot deadlock.
   */
  hold<Reply>(keys: readonly Uint8Array[], run: () => Maybe<Reply>): Maybe<Reply> {
    const names = keys.map(nameOf);
    const holder = new Holder();
    const before: Promise<void>[] = [];
    for (const name of names) {
      const last = this.#lasts.get(name);
      if (last === holder) continue;
      if (last !== undefined) before.push(last.gone());
      this.#lasts.set(name, holder);
    }
    if (this.#ranges.size > 0) {
      for (const [other, { from, to }] of this.#ranges) {
        if (names.some((name) => from <= name && name < to)) before.push(other.gone());
      }
    }
    this.#count += 1;
    let reply: Maybe<Reply>;
    try {
      reply = before.length === 0 ? run() : Promise.all(before).then(run);
    } catch (error) {
      this.#release(names, holder);
      throw error;
    }
    if (reply instanceof Promise) {
      const release = () => this.#release(names, holder);
      reply.then(release, release);
    } else this.#release(names, holder);
    return reply;
  }

  /** Like `hold`, for all keys of [start, end). It visits every held key, so it is for bulk writes. */
  async holdRange<Reply>(
    start: Uint8Array,
    end: Uint8Array,
    run: () => Promise<Reply>,
  ): Promise<Reply> {
    const [from, to] = [nameOf(start), nameOf(end)];
    const before = new Set<Promise<void>>();
    for (const [name, last] of this.#lasts) if (from <= name && name < to) before.add(last.gone());
    for (const [other, range] of this.#ranges) {
      if (from < range.to && range.from < to) before.add(other.gone());
    }
    const holder = new Holder();
    this.#ranges.set(holder, { from, to });
    try {
      await Promise.all(before);
      return await run();
    } finally {
      this.#ranges.delete(holder);
      holder.leave();
    }
  }

  #release(names: readonly string[], holder: Holder): void {
    for (const name of names) if (this.#lasts.get(name) === holder) this.#lasts.delete(name);
    this.#count -= 1;
    holder.leave();
  }
}

/** Most latches are uncontended, so the promise is created only when a waiter needs it. */
class Holder {
  #gone: Promise<void> | null = null;
  #leave: (() => void) | null = null;

  gone(): Promise<void> {
    this.#gone ??= new Promise((resolve) => {
      this.#leave = resolve;
    });
    return this.#gone;
  }

  leave(): void {
    this.#leave?.();
  }
}
