// What a feature can add to the handling of content.

import type { Feature } from "../access/index.ts";
import type { RepairSource } from "./damage/repair-source.ts";
import type { PullCheck } from "./distribution/pull-check.ts";

export interface ContentFeature extends Feature {
  /** Checks before a manifest is served, in the order of the features. Only the security area's are run. */
  readonly pullChecks?: readonly PullCheck[];
  /** Places that may have another copy of damaged content. */
  readonly repairSources?: readonly RepairSource[];
}
