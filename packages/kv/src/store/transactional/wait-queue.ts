// The transactions that wait for one key's lock, the oldest first (TiKV's lock_waiting_queue.rs). A
// release gives only the first waiter a turn to take the key, and no step visits the others.
//
//   held ──release──▶ offered ──the turn ends without a lock──▶ offered to the next, or paused first
//     ▲─────────── any transaction locks the key ───────────┘

import type { Clock, Timer } from "@sampan/env";
import type { Key, Lock, Timestamp, Wait } from "../../core/index.ts";
import type { Deadlocks, Edge } from "./deadlocks.ts";
import type { KeyLock } from "./read-times.ts";
import { RecentCommits } from "./recent-commits.ts";

/** A wait ends if the lock has one holder for this long. The client then checks that holder's status. */
export const stalledMsMax = 1000;
/** How long the next waiter lets a woken client retry (TiKV's wake-up-delay-duration). */
const wakeUpDelayMs = 20;
/** The holder's edge outlasts the waits by this much, so that few new waiters need to extend it. */
const edgeSpareMs = 500;

export interface WaitOptions {
  readonly startTs: Timestamp;
  /** The transaction holds no lock, so it cannot be part of a deadlock. */
  readonly isFirstLock: boolean;
  /** The monotonic time at which the wait ends even if the queue is moving. */
  readonly untilMs: number;
  readonly signal: AbortSignal;
}

/** In each case, `lock` is the key's current or last lock. */
export type WaitEnd =
  /**
   * The waiter must call `done` once it has tried to lock the key, with true if it leaves that to its
   * client's next request.
   */
  | { readonly type: "turn"; readonly lock: Lock; readonly done: (clientRetries: boolean) => void }
  /** `heldMs` is the time since the last hand-over, or null if there was none during the wait. */
  | { readonly type: "over"; readonly lock: Lock; readonly heldMs: number | null }
  | { readonly type: "deadlock"; readonly chain: readonly Wait[] };

export interface WaitQueueDeps {
  readonly clock: Clock;
  readonly deadlocks: Deadlocks;
  /** The queue's node in the wait-for graph. */
  readonly id: Timestamp;
  /** Called when the queue has no waiter, and no turn in progress. */
  readonly onEmpty: () => void;
}

interface Waiter {
  readonly startTs: Timestamp;
  readonly sinceMs: number;
  readonly end: (how: WaitEnd) => void;
}

type State =
  | { readonly type: "held" }
  | { readonly type: "offered"; readonly to: Timestamp }
  | { readonly type: "paused"; readonly timer: Timer };

export class WaitQueue {
  readonly commits = new RecentCommits();
  readonly #deps: WaitQueueDeps;
  readonly #key: Key;
  /** They are sorted by start_ts, so a request that is sent again regains its position. */
  readonly #waiters: Waiter[] = [];
  #state: State = { type: "held" };
  #lock: Lock;
  #handedOverMs = Number.NEGATIVE_INFINITY;
  /** The number of waiters that hold other locks. Without any, the holder needs no edge. */
  #watched = 0;
  #holderEdge: Edge | null = null;

  constructor(deps: WaitQueueDeps, { key, lock }: KeyLock) {
    this.#deps = deps;
    this.#key = Buffer.from(key);
    this.#lock = lock;
  }

  list(): (Wait & { readonly waitedMs: number })[] {
    const nowMs = this.#deps.clock.monotonic();
    return this.#waiters.map(({ sinceMs, startTs: waiter }) => {
      return { waiter, holder: this.#lock.startTs, key: this.#key, waitedMs: nowMs - sinceMs };
    });
  }

  /** Returns the released lock if the key is free but it is another transaction's turn, or else null. */
  reservation(startTs: Timestamp): Lock | null {
    return this.#state.type === "offered" && this.#state.to !== startTs ? this.#lock : null;
  }

  join(
    { isFirstLock, signal, startTs, untilMs }: WaitOptions,
    onEnd: (how: WaitEnd) => void,
  ): void {
    const { clock, deadlocks, id } = this.#deps;
    const sinceMs = clock.monotonic();
    const edge = isFirstLock ? null : this.#edge(startTs, id, untilMs);
    const end = (how: WaitEnd): void => {
      this.#waiters.splice(this.#waiters.indexOf(waiter, this.#indexOf(startTs)), 1);
      timer.cancel();
      signal.removeEventListener("abort", giveUp);
      deadlocks.remove(edge);
      if (edge !== null && --this.#watched === 0) this.#unwatchHolder();
      this.#closeIfEmpty();
      onEnd(how);
    };
    const giveUp = (): void => {
      const heldMs = this.#handedOverMs > sinceMs ? clock.monotonic() - this.#handedOverMs : null;
      end({ type: "over", lock: this.#lock, heldMs });
    };
    const leftMs = () =>
      Math.min(untilMs, Math.max(sinceMs, this.#handedOverMs) + stalledMsMax) - clock.monotonic();
    const expire = (): void => {
      const ms = leftMs();
      if (ms >= 1) timer = clock.timer(ms, expire);
      else if (this.#state.type === "held") giveUp();
      // There is no holder for the client to check, so the request tries the key out of turn.
      else end({ type: "turn", lock: this.#lock, done: () => undefined });
    };
    const waiter = { startTs, sinceMs, end };
    let timer = clock.timer(Math.max(0, leftMs()), expire);
    signal.addEventListener("abort", giveUp);
    this.#waiters.splice(this.#indexOf(startTs + 1n), 0, waiter);
    if (edge === null) return;
    this.#watched += 1;
    deadlocks.add(edge);
    this.#watchHolder();
  }

  /** Records the key's lock, which may be new, changed or already known. */
  locked(lock: Lock): void {
    const isNewHolder = this.#lock.startTs !== lock.startTs;
    this.#lock = lock;
    if (!isNewHolder && this.#state.type === "held") return;
    if (isNewHolder) this.#handedOverMs = this.#deps.clock.monotonic();
    this.#enter({ type: "held" });
    // A repeated request must not wait for its own transaction.
    for (const own of this.#waitersOf(lock.startTs))
      own.end({ type: "turn", lock, done: () => undefined });
    this.#watchHolder();
    this.#closeIfEmpty();
  }

  released(): void {
    if (this.#state.type === "held") this.#offer();
  }

  #offer(): void {
    const first = this.#waiters[0];
    if (first === undefined) {
      this.#close();
      return;
    }
    const offered = { type: "offered", to: first.startTs } as const;
    this.#enter(offered);
    const done = (clientRetries: boolean): void => {
      if (this.#state !== offered) return;
      if (!clientRetries || this.#waiters.length === 0) this.#offer();
      else
        this.#enter({
          type: "paused",
          timer: this.#deps.clock.timer(wakeUpDelayMs, () => this.#offer()),
        });
    };
    first.end({ type: "turn", lock: this.#lock, done });
  }

  #enter(state: State): void {
    if (this.#state.type === "paused") this.#state.timer.cancel();
    this.#state = state;
    this.#unwatchHolder();
  }

  #closeIfEmpty(): void {
    if (this.#waiters.length === 0 && this.#state.type !== "offered") this.#close();
  }

  #close(): void {
    this.#enter({ type: "held" });
    this.#deps.onEmpty();
  }

  #watchHolder(): void {
    if (this.#watched === 0 || this.#state.type !== "held") return;
    const { clock, deadlocks, id } = this.#deps;
    const neededUntilMs = clock.monotonic() + stalledMsMax;
    this.#holderEdge ??= this.#edge(id, this.#lock.startTs, 0);
    if (this.#holderEdge.untilMs >= neededUntilMs) return;
    this.#holderEdge.untilMs = neededUntilMs + edgeSpareMs;
    deadlocks.add(this.#holderEdge);
  }

  #unwatchHolder(): void {
    this.#deps.deadlocks.remove(this.#holderEdge);
    this.#holderEdge = null;
  }

  #edge(waiter: Timestamp, holder: Timestamp, untilMs: number): Edge {
    const onCycle = (chain: readonly Wait[]): void => {
      const last = chain.at(-1);
      // The cluster's detector may not have received the last hand-over yet.
      if (this.#state.type !== "held" || last?.holder !== this.#lock.startTs) return;
      for (const victim of this.#waitersOf(last.waiter)) victim.end({ type: "deadlock", chain });
    };
    return { wait: { waiter, holder, key: this.#key }, untilMs, onCycle };
  }

  #waitersOf(startTs: Timestamp): Waiter[] {
    return this.#waiters.slice(this.#indexOf(startTs), this.#indexOf(startTs + 1n));
  }

  /** Returns the number of waiters that started before the timestamp. */
  #indexOf(startTs: Timestamp): number {
    let [low, high] = [0, this.#waiters.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#waiters[middle]?.startTs ?? startTs) < startTs) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
