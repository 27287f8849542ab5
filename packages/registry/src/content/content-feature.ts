// A feature that can help to repair content.

import type { Feature } from "../access/index.ts";
import type { RepairSource } from "./damage/repair-source.ts";

export interface ContentFeature extends Feature {
  /** Places that may have another copy of damaged content. */
  readonly repairSources?: readonly RepairSource[];
}
