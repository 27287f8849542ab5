// Reports the hold of a copy. That of lost commits is reported by `store-lost-commits`.

import type { HealthCheck } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { problemOf, readHold } from "./hold.ts";
import { withSnapshot } from "./snapshot.ts";

export const registryIsCopy: HealthCheck<{ readonly store: Store }> = {
  name: "registry-is-copy",
  title: "This registry is or may be a copy",
  severity: "error",
  description:
    "The registry runs on a copy of the metadata of another one that is still running. " +
    "A copy that was disconnected on purpose is a warning, and so is a database at a new address.",
  remedy:
    "For staging, restart it with `--disconnected`. To replace the original, stop that, remove " +
    "`--disconnected`, and run `sampan store connect`.",
  async run({ store }) {
    const reason = (await withSnapshot(store, readHold)).find(({ kind }) => kind !== "loss");
    if (reason === undefined) return [];
    const problem = { object: "metadata store", ...problemOf(reason) };
    if (reason.kind === "new-database") {
      const remedy =
        `If it is the same database, wait, or run \`${reason.command}\` to free space sooner. ` +
        "If it is a clone for staging, restart the registry once with `--disconnected`.";
      return [{ ...problem, severity: "warning", remedy }];
    }
    if (reason.kind === "disconnected") {
      const remedy =
        "If it is to replace the original, stop the original, remove `--disconnected` from this " +
        `registry's settings, and run \`${reason.command}\`.`;
      return [{ ...problem, severity: "warning", remedy }];
    }
    const replace = `If it is to replace the original, stop the original and run \`${reason.command}\`.`;
    const remedy = `If this copy is for staging, restart it once with \`--disconnected\`. ${replace}`;
    return [{ ...problem, remedy }];
  },
};
