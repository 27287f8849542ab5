// Reports the remote registries that are in use and failed their periodic ping.

import { findingsPerCheckMax, type HealthCheck, type Problem, shellWord } from "@sampan/env/health";
import { type CheckDeps, probe, withSnapshot } from "../../base/index.ts";
import { findProxyProjectUse } from "../proxy-cache/upstream-links.store.ts";
import { listPolicies } from "../replication/policies/policies.store.ts";
import { findFault } from "./health.job.ts";
import { listRemoteRegistries } from "./remote-registries.store.ts";

export const upstreamUnreachable: HealthCheck<CheckDeps> = {
  name: "upstream-unreachable",
  title: "A remote registry is unavailable",
  severity: "warning",
  description:
    "The endpoint of a proxy cache or an enabled replication policy fails its ping, " +
    "which is sent every 5 minutes.",
  remedy: "`sampan registry ping NAME`, then `sampan registry update NAME`",
  isLocal: true,
  intervalMs: 5 * 60_000,
  async run({ env, store }, signal) {
    const suspects = await withSnapshot(store, async (reader) => {
      const failed = (await listRemoteRegistries(reader)).filter(({ isHealthy }) => !isHealthy);
      const policies = failed.length === 0 ? [] : await listPolicies(reader);
      const used = failed.map(async (registry) => {
        const policy = policies.find((each) => each.enabled && each.registryId === registry.id);
        const user = policy
          ? `replication policy "${policy.name}"`
          : await findProxyProjectUse(reader, registry.id);
        return user === null ? [] : [{ registry, user }];
      });
      return (await Promise.all(used)).flat();
    });
    const found = suspects.map(async ({ registry, user }, index): Promise<Problem[]> => {
      // A new ping gives the cause, and clears the finding before the next periodic one.
      const fault =
        index < findingsPerCheckMax
          ? await probe(env, () => findFault(env, { store, registry }, signal))
          : "it failed its last ping";
      if (fault === null) return [];
      const name = shellWord(registry.name);
      const message = `The endpoint of ${user} cannot be used: ${fault}.`;
      const remedy =
        `Test it with \`sampan registry ping ${name}\`. ` +
        `If it has changed, run \`sampan registry update ${name} --address URL --login USER\`.`;
      return [{ object: registry.name, message, remedy, page: "/admin/registries" }];
    });
    return (await Promise.all(found)).flat();
  },
};
