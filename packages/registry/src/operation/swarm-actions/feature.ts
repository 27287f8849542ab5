// Lets administrators preheat images, evict nodes and create join tokens. The supernodes
// do the work, through the job API that `sampan preheat` also calls.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import { swarmJobRoutes } from "./jobs.api.ts";
import { swarmNodeRoutes } from "./nodes.api.ts";
import { createSupernodes, type JobPorts } from "./supernodes.ts";

export type { JobPorts } from "./supernodes.ts";

interface SwarmActionsDeps {
  readonly store: Store;
  readonly jobPorts?: JobPorts | undefined;
}

/** For a registry that is used as a library, without a server around it. */
const noPorts: JobPorts = { remote: null, builtIn: () => null, registryName: () => "" };

export function createSwarmActionsFeature(
  env: Env,
  { store, jobPorts = noPorts }: SwarmActionsDeps,
): Feature {
  const supernodes = createSupernodes(env, jobPorts);
  const deps = { store, supernodes, registryName: jobPorts.registryName };
  return { routes: [...withDeps(deps, swarmJobRoutes), ...withDeps(deps, swarmNodeRoutes)] };
}
