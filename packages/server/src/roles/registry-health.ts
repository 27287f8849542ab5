// Lists the health checks that need the server's settings, files or ports. The registry's features
// declare the others.

import type { HealthCheck } from "@sampan/env/health";
import type { NodeEnv } from "@sampan/env/node";
import type { Config } from "../config/config.ts";
import type { Records } from "../storage/records.ts";
import type { RunningSupernode } from "../supernode/running-supernode.ts";

export interface RegistryHealthDeps {
  readonly config: Config;
  readonly version: string;
  readonly records: Records;
  /** Returns null if no supernode is running. */
  readonly supernode: () => RunningSupernode | null;
}

export function listServerChecks(env: NodeEnv, deps: RegistryHealthDeps): HealthCheck[] {
  const checks: HealthCheck[] = [];
  return checks;
}
