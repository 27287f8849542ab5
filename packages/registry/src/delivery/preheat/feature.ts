// Preheat policies, which send a project's images to a P2P network before any node pulls them.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import type { BlobStore } from "../../base/index.ts";
import { createManifestKinds, type PullCheck } from "../../content/index.ts";
import { executionRoutes } from "./executions.api.ts";
import { instanceRoutes } from "./instances.api.ts";
import { policyRoutes } from "./policies.api.ts";
import { createProjectCleanup } from "./policies.ts";
import type { PreheatSwarm } from "./provider.ts";
import { createSweepJob } from "./sweep.job.ts";
import { createPreheatJob } from "./task.job.ts";
import { createPreheatConsumers, createScheduleJob } from "./triggers.job.ts";

export type { PreheatOrder, PreheatProgress, PreheatSwarm } from "./provider.ts";

export interface PreheatFeatureDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly swarm?: PreheatSwarm | undefined;
  /** An image must pass them to be preheated. */
  readonly checks: readonly PullCheck[];
}

export function createPreheatFeature(
  env: Env,
  { store, blobs, swarm, checks }: PreheatFeatureDeps,
  { externalUrl = null }: { readonly externalUrl?: string | null },
): Feature {
  const gate = { checks, kinds: createManifestKinds({ blobs }) };
  const deps = { env, store, gate, swarm, externalUrl };
  return {
    routes: [...withDeps(deps, [...instanceRoutes, ...policyRoutes]), ...executionRoutes],
    jobKinds: [createPreheatJob(deps), createScheduleJob(deps), createSweepJob(store)],
    consumers: [createPreheatConsumers(deps), createProjectCleanup(env)],
  };
}
