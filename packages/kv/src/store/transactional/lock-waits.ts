// Lock waits of pessimistic transactions, with one queue per key (TiKV's server/lock_manager). When
// a lock is released, all its waiters retry, the oldest transaction first. One gets the key, the
// others wait for that one, and each new wait is checked for a deadlock.

import type { Clock } from "@sampan/env";
import { dataKey, type Modify, type Wait, WaitGraph } from "../../core/index.ts";

/** Beyond this limit, a request gets the lock error at once, as if its wait had timed out. */
const waitersMax = 16_384;

export type WaitEnd =
  | "released"
  | "over"
  /** The cluster-wide detector found a deadlock. */
  | { readonly chain: readonly Wait[] };

/** A deadlock detector that also sees the waits on other stores. */
export interface WaitWatcher {
  /**
   * Returns the cycle that the wait closes, or null if there is none or the detector is
   * unreachable.
   */
  watch(wait: Wait, forMs: number): Promise<readonly Wait[] | null>;
  /** Reports that the wait has ended. */
  forget(wait: Wait): void;
}

export type Waiting =
  | { readonly type: "deadlock"; readonly chain: readonly Wait[] }
  | { readonly type: "waiting"; readonly end: Promise<WaitEnd> };

interface Waiter {
  readonly wait: Wait;
  readonly sinceMs: number;
  readonly end: (how: WaitEnd) => void;
}

export class LockWaits {
  readonly #clock: Clock;
  /** Null in a standalone store, which has all the locks. */
  readonly #watcher: WaitWatcher | null;
  readonly #graph = new WaitGraph(waitersMax);
  readonly #lines = new Map<string, Set<Waiter>>();
  #count = 0;

  constructor(clock: Clock, watcher: WaitWatcher | null = null) {
    this.#clock = clock;
    this.#watcher = watcher;
  }

  /** The number of waiting transactions. */
  get count(): number {
    return this.#count;
  }

  /** Returns the current waits, each with how long it has lasted. */
  list(): readonly (Wait & { readonly waitedMs: number })[] {
    const nowMs = this.#clock.monotonic();
    const waiters = [...this.#lines.values()].flatMap((line) => [...line]);
    return waiters.map(({ sinceMs, wait }) => ({ ...wait, waitedMs: nowMs - sinceMs }));
  }

  /** Must be called while the waiter still holds the key's latch, or it may miss the release. */
  begin(wait: Wait, untilMs: number, signal: AbortSignal): Waiting {
    const nowMs = this.#clock.monotonic();
    const isOver = untilMs <= nowMs || signal.aborted || this.#count >= waitersMax;
    if (isOver) return { type: "waiting", end: Promise.resolve("over") };
    const chain = this.#graph.add(wait, nowMs, untilMs);
    if (chain !== null) return { type: "deadlock", chain };
    return { type: "waiting", end: this.#enter(wait, untilMs - nowMs, signal) };
  }

  /** Wakes the waiters of the locks that these changes, already written, have deleted. */
  wake(modifies: readonly Modify[]): void {
    if (this.#count === 0) return;
    for (const { type, family, key } of modifies) {
      if (type !== "delete" || family !== "lock") continue;
      const line = [...(this.#lines.get(key.toString("latin1")) ?? [])];
      line.sort((left, right) => (left.wait.waiter < right.wait.waiter ? -1 : 1));
      for (const waiter of line) waiter.end("released");
    }
  }

  #enter(wait: Wait, forMs: number, signal: AbortSignal): Promise<WaitEnd> {
    const name = dataKey(wait.key).toString("latin1");
    const line = this.#lines.get(name) ?? new Set();
    this.#lines.set(name, line);
    this.#count += 1;
    return new Promise((resolve) => {
      const end = (how: WaitEnd): void => {
        if (!line.delete(waiter)) return;
        if (line.size === 0) this.#lines.delete(name);
        this.#count -= 1;
        this.#graph.remove(wait);
        this.#watcher?.forget(wait);
        timer.cancel();
        signal.removeEventListener("abort", giveUp);
        resolve(how);
      };
      const waiter = { wait, sinceMs: this.#clock.monotonic(), end };
      const giveUp = (): void => end("over");
      const timer = this.#clock.timer(forMs, giveUp);
      signal.addEventListener("abort", giveUp);
      line.add(waiter);
      void this.#watcher?.watch(wait, forMs).then((chain) => {
        if (chain !== null) end({ chain });
      });
    });
  }
}
