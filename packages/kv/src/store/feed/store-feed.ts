// The store's change feed. It observes writes only while it has consumers.

import { type Env, IoError } from "@sampan/env";
import type { ChangeFeed } from "./change-feed.ts";
import { ConsumerFeed, type FeedDeps, type FeedLimits } from "./consumer-feed.ts";

/** Each consumer has one queue and runs one scan at a time, so this limits memory and scans too. */
export const consumersMax = 8;
const limitsDefault: FeedLimits = { queueBytesMax: 8 * 1024 * 1024, sliceBytes: 1024 * 1024 };

export function createChangeFeed(
  env: Env,
  deps: Omit<FeedDeps, "limits">,
  limits = limitsDefault,
): ChangeFeed {
  const { observers } = deps.scheduler.applier;
  return {
    async *follow(request, signal) {
      if (signal.aborted) return;
      if ([...observers].filter((each) => each instanceof ConsumerFeed).length >= consumersMax) {
        throw new IoError("busy", `the change feed already has ${consumersMax} consumers`);
      }
      const feed = new ConsumerFeed(env, { ...deps, limits }, request);
      // A consumer that has aborted may never ask for another event.
      const leave = () => {
        observers.delete(feed);
        feed.close();
      };
      observers.add(feed);
      signal.addEventListener("abort", leave);
      try {
        for await (const event of feed.events(signal)) {
          if (signal.aborted) return;
          yield event;
        }
      } finally {
        signal.removeEventListener("abort", leave);
        leave();
      }
    },
  };
}
