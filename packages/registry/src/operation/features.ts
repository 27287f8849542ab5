// The features of the operation area. They watch and repair those of all other areas.

import type { Env } from "@sampan/env";
import { bindChecks, type HealthCheck } from "@sampan/env/health";
import { type Feature, type SwarmKeys, withDeps } from "../access/index.ts";
import {
  createLoopChecks,
  eventLogStuck,
  type LoopRunner,
  type RequestOutcomes,
  registryIsCopy,
} from "../base/index.ts";
import type { ContentFeature } from "../content/index.ts";
import { hasHealthWebhook } from "../delivery/index.ts";
import { createAuditFeature } from "./audit/feature.ts";
import { blockRoutes } from "./blocks/blocks.api.ts";
import { createConfigurationFeature } from "./configuration/feature.ts";
import { createHealthFeature, type DiagnosisDeps, type HealthOptions } from "./health/feature.ts";
import { createInfrastructureFeature, type Infrastructure } from "./infrastructure/feature.ts";
import { createJobChecks } from "./job-health/feature.ts";
import { createKeysFeature } from "./keys/feature.ts";
import { createRunningAgentsFeature } from "./running-agents/feature.ts";
import type { StoreCheckDeps, StoreCheckOptions } from "./storage/check.ts";
import { createScrubFeature, createStorageFeature } from "./storage/feature.ts";
import { createSwarmActionsFeature, type JobPorts } from "./swarm-actions/feature.ts";
import { createSwarmBlocksFeature } from "./swarm-blocks/feature.ts";
import { createSystemFeature } from "./system/feature.ts";
import type { SystemDeps } from "./system/system.api.ts";

/** What the server supplies. */
export interface OperationHost extends DiagnosisDeps, Pick<SystemDeps, "rootCertificate"> {
  /** Reports on the P2P network and the key-value store, for administrators. */
  readonly infrastructure?: Infrastructure | undefined;
  readonly swarmKeys?: SwarmKeys | undefined;
  /** Lets administrators act on the swarm through its supernodes. */
  readonly jobPorts?: JobPorts | undefined;
  /** Counts the results of requests. The processes of one registry add theirs together. */
  readonly outcomes?: RequestOutcomes | undefined;
  /** Health checks beside those of the features. */
  readonly healthChecks?: readonly HealthCheck[] | undefined;
}

export interface OperationDeps extends OperationHost, StoreCheckDeps {
  readonly runner: LoopRunner;
  /** The features of the other areas. */
  readonly features: readonly ContentFeature[];
}

export function createOperationFeatures(
  env: Env,
  deps: OperationDeps,
  options: HealthOptions &
    StoreCheckOptions & { readonly graceMs: number; readonly instance: string },
): Feature[] {
  const { store, runner } = deps;
  const sources = deps.features.flatMap((feature) => feature.repairSources ?? []);
  const { sync, ...swarmBlocks } = createSwarmBlocksFeature(env, deps);
  const own = [
    createSystemFeature(env, deps),
    createStorageFeature(env, deps, options),
    createScrubFeature({ ...deps, env, sources, instance: options.instance }),
    createKeysFeature(env, deps),
    createInfrastructureFeature(env, deps.infrastructure),
    createSwarmActionsFeature(env, deps),
    createRunningAgentsFeature(env, deps),
    { routes: withDeps({ blobs: deps.blobs, swarmProblems: sync.problems }, blockRoutes) },
    swarmBlocks,
    createConfigurationFeature(deps),
    createAuditFeature(env, deps),
  ];
  const all = [...deps.features, ...own];
  const loops = all.flatMap((feature) => feature.loops ?? []);
  const findings = [eventLogStuck, ...loops.flatMap(({ spec }) => spec.finding ?? [])];
  const checks = [
    ...[deps, ...all].flatMap((each) => each.healthChecks ?? []),
    ...createJobChecks(env, store, all),
    ...createLoopChecks({ env, store, runner }, findings),
    ...bindChecks({ store }, [registryIsCopy]),
  ];
  return [
    ...own,
    createHealthFeature(env, { ...deps, checks, hasSubscribers: hasHealthWebhook }, options),
  ];
}
