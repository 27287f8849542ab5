// The status of the P2P network and of the key-value store, for administrators.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import { type Feature, withDeps } from "../../access/index.ts";
import { historyRoutes } from "./history.api.ts";
import { createHistoryReader } from "./history-reader.ts";
import { infrastructureRoutes } from "./infrastructure.api.ts";
import { createP2pReader } from "./p2p-network.ts";
import { cacheReports } from "./report-cache.ts";
import { findViewerFor } from "./roll-out-access.ts";
import { rollOutRoutes } from "./roll-outs.api.ts";
import { createRollOutReader } from "./roll-outs.ts";
import type { Infrastructure } from "./sources.ts";
import { cacheStoreReads, storeRoutes } from "./store.api.ts";
import { swarmChecks } from "./swarm.health.ts";
import { type SwarmView, viewOfSupernodes } from "./swarm-view.core.ts";

export type { RollOutSource } from "./roll-out-source.ts";
export type { Infrastructure, KvReport, KvSource, P2pSource } from "./sources.ts";
export type { StoreFailure, StoreResult, StoreSource } from "./store-source.ts";

/** For a registry that is used as a library, without a server around it, and for a console's other parts. */
export const absent: Infrastructure = {
  p2p: { status: () => ({}), nodes: () => [], downloads: () => [] },
  kv: { read: async () => ({ status: {}, stores: [] }) },
};

/** A supernode that hangs must become a finding before the checks time out. */
const probeMs = 3_000;

export function createInfrastructureFeature(env: Env, sources: Infrastructure = absent): Feature {
  const deps = {
    readP2p: createP2pReader(env, sources),
    readHistory: createHistoryReader(env, sources),
    readKv: cacheReports(env.clock, sources.kv),
    store: sources.store && cacheStoreReads(env.clock, sources.store),
  };
  const rollOuts = {
    reader: createRollOutReader(env, sources),
    findViewer: findViewerFor(sources),
  };
  const view = async (): Promise<SwarmView> => {
    const { status, nodes } = await deps.readP2p(probeMs);
    return viewOfSupernodes(status.supernodes ?? [], nodes);
  };
  const swarm = { clock: env.clock, version: sources.version ?? "", view };
  return {
    routes: [
      ...withDeps(deps, infrastructureRoutes),
      ...withDeps(deps, historyRoutes),
      ...withDeps(rollOuts, rollOutRoutes),
      ...withDeps(deps, storeRoutes),
    ],
    healthChecks: bindChecks(swarm, swarmChecks),
  };
}
