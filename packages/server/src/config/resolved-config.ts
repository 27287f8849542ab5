// The result of reading the settings.

import type { Config } from "./settings.ts";

export interface ResolvedConfig {
  readonly config: Config;
  /** Lines for the log. */
  readonly warnings: readonly string[];
}
