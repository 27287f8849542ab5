// A feature that can refuse pulls.

import type { Feature } from "../access/index.ts";
import type { PullCheck } from "../content/index.ts";

export interface PolicyFeature extends Feature {
  /** They run before a manifest is served. */
  readonly pullChecks: readonly PullCheck[];
}
