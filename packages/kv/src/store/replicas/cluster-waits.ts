// Detects deadlocks between transactions that wait on different stores. As in TiKV, every store
// reports its waits to the leader of the first region, which holds the wait-for graph. After a
// leader change the graph rebuilds itself: a deadlocked wait ends after a second, and its client
// retries.

import type { Clock } from "@sampan/env";
import { type StoreId, type Wait, WaitGraph } from "../../core/index.ts";
import type { WaitWatcher } from "../transactional/deadlocks.ts";

/** `forMs` is the longest that the wait will last. Zero means that it has ended. */
export interface WaitRequest {
  readonly wait: Wait;
  readonly forMs: number;
}

export type SendWaitRequest = (
  store: StoreId,
  question: WaitRequest,
) => Promise<readonly Wait[] | null>;

export interface ClusterWaitsDeps {
  readonly clock: Clock;
  readonly storeId: StoreId;
  /**
   * Returns the deadlock detector, the leader of the first region, or null. Called for each wait.
   */
  readonly detector: () => Promise<StoreId | null>;
  /** If this fails, the transaction keeps waiting. */
  readonly ask: SendWaitRequest;
}

const waitsMax = 65_536;

export class ClusterWaits implements WaitWatcher {
  readonly #deps: ClusterWaitsDeps;
  readonly #graph = new WaitGraph(waitsMax);

  constructor(deps: ClusterWaitsDeps) {
    this.#deps = deps;
  }

  /**
   * Handles a request as the deadlock detector. Returns the cycle that the wait closes, or null.
   */
  answer({ forMs, wait }: WaitRequest): readonly Wait[] | null {
    if (forMs === 0) {
      this.#graph.remove(wait);
      return null;
    }
    const now = this.#deps.clock.monotonic();
    return this.#graph.add(wait, now, now + forMs);
  }

  watch(wait: Wait, forMs: number): Promise<readonly Wait[] | null> {
    return this.#ask({ wait, forMs: Math.ceil(forMs) });
  }

  forget(wait: Wait): void {
    void this.#ask({ wait, forMs: 0 });
  }

  async #ask(question: WaitRequest): Promise<readonly Wait[] | null> {
    const { ask, detector, storeId } = this.#deps;
    try {
      const store = await detector();
      if (store === storeId) return this.answer(question);
      return store === null ? null : await ask(store, question);
    } catch {
      // The client retries within a second, which reports the wait again.
      return null;
    }
  }
}
