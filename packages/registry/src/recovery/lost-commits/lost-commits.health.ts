// Reports lost commits until an administrator has decided about them, and epochs that change too often.

import type { HealthCheck } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { problemOf, readHold, withSnapshot } from "../../base/index.ts";
import { epochLimit } from "./watch-state.core.ts";

const remedy =
  "If you have not done so, stop all registries and run `sampan store rebuild` with their --data " +
  "and storage settings (see `sampan docs recovery`). Start them, and repeat recent changes to " +
  "accounts, permissions, labels and rules. The hold ends by itself if the journal shows that nothing " +
  "important is missing. Otherwise give up the rest with `sampan store accept-loss`.";

export const lostCommits: HealthCheck<{ readonly store: Store }> = {
  name: "store-lost-commits",
  title: "The metadata store has lost commits",
  severity: "error",
  description: "The metadata store went back in time, and no administrator has decided what to do.",
  remedy,
  async run({ store }) {
    const loss = (await withSnapshot(store, readHold)).find(({ kind }) => kind === "loss");
    return loss === undefined ? [] : [{ object: "metadata store", ...problemOf(loss), remedy }];
  },
};

const unstableRemedy =
  "Check the database's log for repeated restarts or failovers, and that its address leads to one " +
  "primary.";

export const unstableStore: HealthCheck<{ isAtLimit(): boolean }> = {
  name: "store-unstable",
  page: "/admin/store",
  title: "The metadata store keeps going back in time",
  severity: "error",
  description: "The metadata store seems to go back in time again and again.",
  remedy: unstableRemedy,
  async run(watch) {
    if (!watch.isAtLimit()) return [];
    const { count, withinMs, pauseMs } = epochLimit;
    const message =
      `The metadata store may have lost commits ${count} times within ${withinMs / 60_000} minutes. ` +
      `The registry now waits ${pauseMs / 1_000} s between resynchronizations, which can delay pushes.`;
    return [{ object: "metadata store", message, remedy: unstableRemedy }];
  },
};
