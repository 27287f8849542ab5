// Reports blocks that do not reach a replica or a cache.

import type { HealthCheck } from "@sampan/env/health";
import type { BlockSync } from "./sync.ts";

const remedy =
  "Let the account of the replication push and delete artifacts in the project, or remove blocks in " +
  "the receiving registry with `sampan block remove`.";

export const blocksUnsent: HealthCheck<{ readonly sync: BlockSync }> = {
  name: "replication-blocks",
  title: "Blocks do not reach a replica",
  severity: "warning",
  description: "A replica or a proxy cache may serve images that its source has blocked.",
  remedy,
  isLocal: true,
  run({ sync }) {
    const [first, ...others] = sync.problems();
    if (first === undefined) return [];
    const more = others.length === 0 ? "" : ` So do ${others.length} more.`;
    return [{ object: "blocks", message: `An exchange of blocks fails: ${first}.${more}`, remedy }];
  },
};
