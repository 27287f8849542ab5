// What a feature can add to the handling of content.

import type { PullCheck } from "../auth/permissions/pull-check.ts";
import type { RepairSource } from "../features/storage/repair-source.ts";
import type { Feature } from "../management/feature.ts";

export interface ContentFeature extends Feature {
  /** Checks before a manifest is served. They run in the order of the features. */
  readonly pullChecks?: readonly PullCheck[];
  /** Places that may have another copy of damaged content. */
  readonly repairSources?: readonly RepairSource[];
}
