// The features of the remote area, except the proxy caches, which /v2/ itself needs.

import type { Env } from "@sampan/env";
import type { ContentFeature } from "../content/index.ts";
import { createBlockExchangeFeature } from "./blocks/feature.ts";
import { findProxyProjectUse } from "./proxy-cache/upstream-links.store.ts";
import { createRegistriesFeature } from "./registries/feature.ts";
import { createReplicationFeature } from "./replication/feature.ts";
import { usedByPolicy } from "./replication/policies/policies.store.ts";
import type { Replication } from "./replication/replication.ts";
import type { ReplicationDeps } from "./replication/transfer/sides.ts";
import { createRoutingFeature } from "./routing/feature.ts";

export interface RemoteArea {
  readonly features: readonly ContentFeature[];
  readonly replication: Replication;
}

export function createRemoteArea(
  env: Env,
  deps: ReplicationDeps,
  options: { readonly instance: string },
): RemoteArea {
  const replication = createReplicationFeature(env, deps, options);
  const features = [
    createRoutingFeature(env, deps),
    createRegistriesFeature(env, deps, [findProxyProjectUse, usedByPolicy]),
    replication,
    createBlockExchangeFeature(env, deps),
  ];
  return { features, replication: replication.replication };
}
