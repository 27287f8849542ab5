// Reports lost commits until an administrator has decided about them.

import type { HealthCheck } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { readEpoch } from "../../meta/epoch.ts";
import { withSnapshot } from "../../meta/snapshot.ts";

const remedy =
  "If you have not done so, stop all registries and run `sampan store rebuild` with their --data " +
  "and storage settings (see `sampan docs recovery`). Start them, and repeat recent changes to " +
  "accounts and permissions. Then give up the rest with `sampan store accept-loss`.";

export const lostCommits: HealthCheck<{ readonly store: Store }> = {
  name: "store-lost-commits",
  severity: "error",
  description: "The metadata store went back in time, and no administrator has decided what to do.",
  remedy,
  async run({ store }) {
    const { loss } = await withSnapshot(store, readEpoch);
    if (loss === null) return [];
    const message = `The metadata store has lost commits: ${loss.evidence}. No blobs are deleted.`;
    return [{ object: "metadata store", message, remedy, sinceMs: loss.noticedMs }];
  },
};
