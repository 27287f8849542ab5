// Settings that administrators change while the registry runs.

import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { configurationRoutes } from "./configuration.api.ts";
import { registrationOpen } from "./configuration.health.ts";

export function createConfigurationFeature({ store }: { readonly store: Store }): Feature {
  return { routes: configurationRoutes, healthChecks: bindChecks(store, [registrationOpen]) };
}
