// Checks that a full disk cannot purge the latest deletions.

import type { HealthCheck } from "@sampan/env/health";
import { withSnapshot } from "../../../base/index.ts";
import { readMinAgeMs } from "../period/period.store.ts";
import type { SpaceDeps } from "./eviction.ts";

export const trashUnprotected: HealthCheck<Pick<SpaceDeps, "store" | "blobs">> = {
  name: "trash-unprotected",
  title: "A full disk can empty the recycle bin",
  severity: "warning",
  description: "`trash_min_age` is 0, and the blobs are on a disk that can fill up.",
  remedy: "Run `sampan config set trash_min_age 1d`.",
  async run({ store, blobs }) {
    if (blobs.isRemote === true || (await withSnapshot(store, readMinAgeMs)) > 0) return [];
    const message =
      "The minimum age is 0, so a push that fills the disk can empty every project's recycle bin.";
    return [
      { object: "trash_min_age", message, remedy: trashUnprotected.remedy, page: "/admin/trash" },
    ];
  },
};
