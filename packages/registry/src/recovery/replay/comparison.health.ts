// Reports that pulls are refused because the lost purges are not listed yet.

import type { HealthCheck } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { epochsOf, readEpoch, withSnapshot } from "../../base/index.ts";
import { comparisons } from "../../content/index.ts";
import { awaitsCheck, refusesPulls } from "./progress.store.ts";

const remedy =
  "The search takes about a minute for a million images. If the log says that the replay of the " +
  "journal fails, correct the cause. To serve the images now, even one that was deleted permanently, " +
  "run `sampan store resume-pulls`.";

export const unlistedPurges: HealthCheck<{ readonly store: Store }> = {
  name: "store-refuses-pulls",
  title: "Pulls are refused after lost commits",
  severity: "error",
  description:
    "After lost commits, pulls of older images have been refused for at least 5 seconds.",
  remedy,
  forMs: 5_000,
  async run({ store }) {
    const [comparison, epoch] = await withSnapshot(store, (reader) =>
      Promise.all([comparisons.get(reader, null), readEpoch(reader)]),
    );
    const isUnchecked = awaitsCheck(epochsOf(store).uncheckedMs(), epoch);
    if (!isUnchecked && !refusesPulls(comparison, epoch)) return [];
    const message = isUnchecked
      ? "Pulls of older images get 503 until the registry can read sampan.epochs/ in the blob store, " +
        "which shows whether commits were lost."
      : "Pulls of older images get 503 until the registry has searched the journal for images that the " +
        "lost commits had deleted permanently.";
    return [{ object: "metadata store", message, remedy }];
  },
};
