// The lock waits of a store's pessimistic transactions, with one queue per key (TiKV's
// server/lock_manager). ADR 0045 describes the design.

import type { Env } from "@sampan/env";
import { dataKey, type Key, type Modify, type Wait } from "../../core/index.ts";
import { Deadlocks, newQueueId, type WaitWatcher } from "./deadlocks.ts";
import type { KeyLock } from "./read-times.ts";
import { readLock } from "./record-reader.ts";
import { nameOf } from "./sorted-names.ts";
import { type WaitEnd, type WaitOptions, WaitQueue } from "./wait-queue.ts";

/** Beyond this limit, a request gets the lock error at once, as if its wait had timed out. */
export const waitersMax = 16_384;

export interface Obstacle extends KeyLock {
  /** The lock is already released, but it is another waiter's turn. */
  readonly isReservation?: boolean;
}

export class LockWaits {
  readonly #env: Env;
  readonly #deadlocks: Deadlocks;
  /** The queues by the name of their data key. */
  readonly #queues = new Map<string, WaitQueue>();
  #count = 0;

  constructor(env: Env, watcher: WaitWatcher | null = null) {
    this.#env = env;
    this.#deadlocks = new Deadlocks(env.clock, watcher, 2 * waitersMax);
  }

  /** The number of waiting transactions. */
  get count(): number {
    return this.#count;
  }

  /** Returns the current waits, each with how long it has lasted. */
  list(): readonly (Wait & { readonly waitedMs: number })[] {
    return [...this.#queues.values()].flatMap((queue) => queue.list());
  }

  queueOf(key: Key): WaitQueue | undefined {
    return this.#queues.size === 0 ? undefined : this.#queues.get(nameOf(dataKey(key)));
  }

  /** Must be called while the waiter still holds the key's latch, or it may miss the release. */
  begin(met: Obstacle, options: WaitOptions): Promise<WaitEnd> {
    const { isReservation = false, key, lock } = met;
    if (!isReservation) this.queueOf(key)?.locked(lock);
    const isOver = options.untilMs <= this.#env.clock.monotonic() || options.signal.aborted;
    if (isOver || this.#count >= waitersMax)
      return Promise.resolve({ type: "over", lock, heldMs: null });
    const queue = this.queueOf(key) ?? this.#open(met);
    this.#count += 1;
    return new Promise((resolve) => {
      queue.join(options, (end) => {
        this.#count -= 1;
        resolve(end);
      });
    });
  }

  /** Must be called with a command's changes once they have taken effect, under its latches. */
  update(modifies: readonly Modify[]): void {
    if (this.#queues.size === 0) return;
    for (const modify of modifies) {
      const queue = modify.family === "lock" ? this.#queues.get(nameOf(modify.key)) : undefined;
      if (queue === undefined) continue;
      const lock = modify.type === "put" ? readLock(Buffer.from(modify.value)) : null;
      if (lock === null) queue.released();
      else queue.locked(lock);
    }
  }

  #open(met: KeyLock): WaitQueue {
    const { clock, random } = this.#env;
    const name = nameOf(dataKey(met.key));
    const onEmpty = () => void this.#queues.delete(name);
    const queue = new WaitQueue(
      { clock, deadlocks: this.#deadlocks, id: newQueueId(random), onEmpty },
      met,
    );
    this.#queues.set(name, queue);
    return queue;
  }
}
