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
    "A warning after a restore, a change of the storage location or a start with `--disconnected`. " +
    "An error if the registry runs on a disk snapshot, and has found its original running.",
  remedy:
    "For staging, restart it with `--disconnected`. To replace the original, stop that, remove " +
    "`--disconnected`, and run `sampan store connect`.",
  async run({ store }) {
    const reason = (await withSnapshot(store, readHold)).find(({ kind }) => kind !== "loss");
    if (reason === undefined) return [];
    const remedy =
      reason.kind === "disconnected"
        ? "If it is to replace the original, stop the original, remove `--disconnected` from this " +
          `registry's settings, and run \`${reason.command}\`.`
        : `If it is the original or replaces it, stop any other, and run \`${reason.command}\`. ` +
          "If it is a copy for staging, restart it once with `--disconnected`.";
    const severity = reason.kind === "found" ? "error" : "warning";
    return [{ object: "metadata store", ...problemOf(reason), severity, remedy }];
  },
};
