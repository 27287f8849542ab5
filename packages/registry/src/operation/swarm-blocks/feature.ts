// Sends the registry's blocks to its supernodes, which pass them on to the agents, and shows which agents
// are still pending.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import { dailySweep, loop } from "../../base/index.ts";
import { createSupernodes, type JobPorts } from "../swarm-actions/supernodes.ts";
import { forgetOfflineAgents } from "./agents.store.ts";
import { pendingBlockRoutes } from "./pending.api.ts";
import { type BlockSync, createBlockSync } from "./sync.job.ts";

interface SwarmBlocksDeps {
  readonly store: Store;
  readonly jobPorts?: JobPorts | undefined;
}

export function createSwarmBlocksFeature(
  env: Env,
  { store, jobPorts }: SwarmBlocksDeps,
): Feature & { readonly sync: Pick<BlockSync, "problems"> } {
  if (jobPorts === undefined) {
    const sync = { problems: () => [] };
    return { sync, routes: withDeps({ sync }, pendingBlockRoutes) };
  }
  const supernodes = createSupernodes(env, jobPorts);
  const sync = createBlockSync(env, { store, supernodes, registryName: jobPorts.registryName });
  const sweep = loop({
    name: "forgetting agents that have been offline for 30 days",
    effects: ["deletes-by-rule"],
    ...dailySweep,
    run: () => forgetOfflineAgents(env.clock, store),
  });
  return { sync, routes: withDeps({ sync }, pendingBlockRoutes), loops: [sync.loop, sweep] };
}
