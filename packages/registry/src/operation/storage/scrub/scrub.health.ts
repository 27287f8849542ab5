// Reports a scrub that does not get through all content.

import type { HealthCheck } from "@sampan/env/health";
import { overdueSinceMs } from "./scrub.core.ts";
import { readScrub, type ScrubRecordDeps } from "./scrub.store.ts";

export const scrubOverdue: HealthCheck<ScrubRecordDeps> = {
  name: "scrub-overdue",
  page: "/admin/gc",
  title: "The scrub is overdue",
  severity: "warning",
  description:
    "A scrub has run for longer than `scrub_interval` and a day, or has skipped content.",
  remedy:
    "Check that the blob store is available, and raise the rate, as in " +
    "`sampan config set scrub_rate 100MiB`.",
  intervalMs: 600_000,
  async run(deps) {
    const found = await readScrub(deps);
    const { regular, last } = found.state;
    const sinceMs = overdueSinceMs(found);
    if (sinceMs !== null) {
      const message = `The scrub is overdue. It has checked ${regular?.checked} blobs and manifests.`;
      return [{ object: "scrub", message, remedy: scrubOverdue.remedy, sinceMs }];
    }
    if (last === null || last.skipped === 0) return [];
    const message = `The last scrub could not read ${last.skipped} of the blobs and manifests.`;
    const remedy = "Fix the cause that the log gives, and run `sampan store scrub --start`.";
    return [{ object: "scrub", message, remedy, sinceMs: last.endedMs }];
  },
};
