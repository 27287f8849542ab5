// Replication to and from remote registries (docs/development/adr/0018-replication.md).

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { ContentFeature } from "../../content/index.ts";
import { createReplication, createScheduledReplication } from "./operations.job.ts";
import { createPartnerSource } from "./partners.ts";
import { createLagMetrics } from "./policies/status.job.ts";
import { replicationRoutes } from "./replication.api.ts";
import { replicationFailed, replicationRules, replicationStuck } from "./replication.health.ts";
import type { Replication } from "./replication.ts";
import { createRulesLoop } from "./rules/sync.job.ts";
import { RuleSync } from "./rules/sync.ts";
import { wire } from "./rules/wire.api.ts";
import type { ReplicationDeps } from "./transfer/sides.ts";
import { createPolicyConsumers } from "./workers/consumer.ts";
import { Supervisor } from "./workers/supervisor.job.ts";

/** `instance` names this process among those that share the store. */
export function createReplicationFeature(
  env: Env,
  deps: ReplicationDeps,
  options: { readonly instance: string },
): ContentFeature & { readonly replication: Replication } {
  const rules = new RuleSync(env, { store: deps.store, wire });
  const supervisor = new Supervisor(env, { ...deps, rules }, options.instance);
  const { wake } = supervisor;
  const replication = createReplication(env, { ...deps, wake });
  return {
    replication,
    routes: replicationRoutes((store) => createReplication(env, { ...deps, store, wake })),
    jobKinds: [createScheduledReplication({ ...deps, wake })],
    consumers: [createPolicyConsumers(env, wake)],
    healthChecks: bindChecks({ env, store: deps.store }, [
      replicationStuck,
      replicationFailed,
      replicationRules,
    ]),
    repairSources: [createPartnerSource(env, deps)],
    loops: [supervisor.loop, createLagMetrics(env, deps.store), createRulesLoop(env, deps, rules)],
  };
}
