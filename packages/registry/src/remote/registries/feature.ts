// Remote registries: their addresses, credentials and health checks.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import { createRemoteHealth } from "./health.job.ts";
import { registryRoutes } from "./registries.api.ts";
import { upstreamUnreachable } from "./registries.health.ts";
import type { RegistryUse } from "./remote-registries.store.ts";

/** A registry cannot be deleted while one of `uses` reports a reference to it. */
export function createRegistriesFeature(
  env: Env,
  deps: { readonly store: Store },
  uses: readonly RegistryUse[] = [],
): Feature {
  return {
    routes: withDeps({ uses }, registryRoutes),
    healthChecks: bindChecks({ env, store: deps.store }, [upstreamUnreachable]),
    loops: [createRemoteHealth(env, deps)],
  };
}
