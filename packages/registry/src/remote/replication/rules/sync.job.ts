// Carries changes of the rules to the destinations of all enabled policies, although no image changes.
// Every process runs this loop. Sending the same rules twice changes nothing.

import { type Env, ok } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import { classifyError } from "@sampan/oci/remote";
import { hasRows, type Loop, loop, scanRows, withSnapshot } from "../../../base/index.ts";
import type { RegistryConnection } from "../../registries/client.ts";
import { policyCopies } from "../deletion/copies.store.ts";
import { destinationOf } from "../policies/filters.core.ts";
import { listPolicies } from "../policies/policies.store.ts";
import type { Policy } from "../policies/policy.core.ts";
import { listLocalRepositories } from "../transfer/local-source.store.ts";
import { type ReplicationDeps, Sides } from "../transfer/sides.ts";
import { isQueuePaused } from "../workers/queue.ts";
import { hostOf, type Pair, projectsOf, type RuleSync } from "./sync.ts";
import { policyLinks } from "./tables.store.ts";

type Projects = Pick<Pair, "source" | "destination">;

const everyMs = 5_000;

export function createRulesLoop(env: Env, deps: ReplicationDeps, rules: RuleSync): Loop {
  const { store } = deps;
  /** The push policies whose earlier copies this process has looked at. */
  const searched = new Set<number>();
  /** A round does not wait for these, so a registry that hangs delays no other. */
  const running = new Map<number, Promise<void>>();

  async function syncPolicy(sides: Sides, remote: RegistryConnection, signal: AbortSignal) {
    const { policy } = sides;
    if (remote.harborApi === undefined) return;
    const pairs = await withSnapshot(store, async (reader) => {
      const found = new Map<string, Projects>();
      const add = (pair: Projects) => found.set(`${pair.source} ${pair.destination}`, pair);
      const range = policyLinks.range({ policy: policy.id });
      for await (const { id, value } of scanRows(reader, policyLinks.readable, range)) {
        if (value.host === hostOf(remote)) add({ source: id.source, destination: id.destination });
      }
      if (policy.direction === "push" && !searched.has(policy.id)) {
        for (const pair of await listCopied(reader, sides)) add(pair);
      }
      return found.values();
    });
    for (const pair of pairs) await rules.sync({ ...pair, sides, remote, signal });
    searched.add(policy.id);
  }

  async function attend(policy: Policy, signal: AbortSignal): Promise<void> {
    try {
      const sides = await Sides.open(env, deps, policy);
      await sides.connected(async (remote) => ok(await syncPolicy(sides, remote, signal)));
    } catch (error) {
      // The health check of the remote registry reports an outage, and the next round tries again.
      const fields = { policy: policy.name, error: classifyError(error).message };
      env.log.debug("cannot replicate the rules of projects", fields);
    }
  }

  return loop({
    name: "replication of project rules",
    effects: ["sends-by-rule"],
    everyMs,
    delayMs: everyMs,
    stop: () => Promise.all(running.values()),
    async run(signal, fail) {
      const policies = await withSnapshot(store, async (reader) => {
        const all = await listPolicies(reader, { skipsDamaged: true });
        const enabled = all.filter((policy) => policy.enabled);
        return enabled.length === 0 || (await isQueuePaused(reader)) ? [] : enabled;
      });
      for (const policy of policies.filter(({ id }) => !running.has(id))) {
        const ended = attend(policy, signal)
          .catch((error: unknown) => (signal.aborted ? undefined : fail(error)))
          .finally(() => running.delete(policy.id));
        running.set(policy.id, ended);
      }
    },
  });
}

/** Finds the pairs of a policy that ran under a release which recorded only its copies. */
async function listCopied(reader: Snapshot, { policy, filters }: Sides): Promise<Projects[]> {
  const pairs = new Map<string, Projects>();
  for (const source of await listLocalRepositories(reader, filters)) {
    const repository = destinationOf(policy, source);
    const pair = repository.ok ? projectsOf(source, repository.value) : null;
    const key = `${pair?.source} ${pair?.destination}`;
    if (!repository.ok || pair === null || pairs.has(key)) continue;
    const range = policyCopies.range({ policy: policy.id, repository: repository.value });
    if (!policy.hasCopyRecords || (await hasRows(reader, range))) pairs.set(key, pair);
  }
  return [...pairs.values()];
}
