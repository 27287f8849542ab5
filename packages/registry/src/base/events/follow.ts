// Streams new events from the log. All followers in a process share one poll of the log's head, and
// the poll stops when there are no followers.

import type { Env } from "@sampan/env";
import { errorMessage, IoError } from "@sampan/env";
import { onTicks, sleepUnlessAborted } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";
import { withSnapshot } from "../meta/snapshot.ts";
import type { LogEvent } from "./event.ts";
import { readEvents, readHead } from "./log.ts";

const pollMs = 250;
const pageEvents = 250;

export interface EventFollower {
  /** Returns the sequence number of the newest event. */
  newest(): Promise<number>;
  /**
   * Yields pages of events after sequence number `after`, oldest first, until the signal is
   * aborted. Yields an empty page if no event arrives for `quietMs`.
   */
  follow(after: number, quietMs: number, signal: AbortSignal): AsyncGenerator<readonly LogEvent[]>;
}

export function createEventFollower(env: Env, deps: { readonly store: Store }): EventFollower {
  const { store } = deps;
  let followers = 0;
  let isPolling = false;
  let head = 0;
  const waiting = new Set<() => void>();

  async function poll(): Promise<void> {
    if (isPolling) return;
    isPolling = true;
    while (followers > 0) {
      const before = head;
      head = await newest(store).catch((error: unknown) => {
        if (!(error instanceof StoreError) && !(error instanceof IoError)) throw error;
        env.log.warn("cannot read new events from the event log", { error: errorMessage(error) });
        return before;
      });
      if (head !== before) for (const wake of waiting) wake();
      await onTicks(env.clock).sleep(pollMs);
    }
    isPolling = false;
  }

  /** Resolves when the log may have grown, or after `quietMs`. */
  async function grown(quietMs: number, signal: AbortSignal): Promise<void> {
    const over = new AbortController();
    const end = () => over.abort();
    waiting.add(end);
    signal.addEventListener("abort", end, { once: true });
    await sleepUnlessAborted(env.clock, quietMs, over.signal);
    signal.removeEventListener("abort", end);
    waiting.delete(end);
  }

  return {
    newest: () => newest(store),
    async *follow(after, quietMs, signal) {
      let last = after;
      followers += 1;
      void poll();
      try {
        while (!signal.aborted) {
          const page = head > last ? await readPage(store, last) : [];
          last = page.at(-1)?.seq ?? last;
          if (page.length === 0) {
            const before = head;
            await grown(quietMs, signal);
            if (head === before && !signal.aborted) yield [];
          } else yield page;
        }
      } finally {
        followers -= 1;
      }
    },
  };
}

async function newest(store: Store): Promise<number> {
  return withSnapshot(store, async (snapshot) => {
    return (await readHead(snapshot)).seq;
  });
}

async function readPage(store: Store, after: number): Promise<readonly LogEvent[]> {
  return withSnapshot(store, async (snapshot) => {
    return (await readEvents(snapshot, { after, limit: pageEvents })).events;
  });
}
