// Carries blocks to replicas and proxy caches (docs/development/adr/0079-blocks.md).

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Feature } from "../../access/index.ts";
import type { ReplicationDeps } from "../replication/transfer/sides.ts";
import { blocksUnsent } from "./blocks.health.ts";
import { blockExchangeRoutes, isBlockPage } from "./exchange.api.ts";
import { createBlockSyncLoop } from "./sync.job.ts";
import { BlockSync } from "./sync.ts";

export function createBlockExchangeFeature(env: Env, deps: ReplicationDeps): Feature {
  const sync = new BlockSync(env, deps.store, isBlockPage);
  return {
    routes: blockExchangeRoutes,
    loops: [createBlockSyncLoop(env, deps, sync)],
    healthChecks: bindChecks({ sync }, [blocksUnsent]),
  };
}
