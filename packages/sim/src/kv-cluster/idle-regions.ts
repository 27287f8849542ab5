// Checks a converged cluster that has no client to wake its regions. They must all hibernate. In some
// seeds, one or two stores then fail. Each region with a quorum must get a leader and hibernate without
// them, and all regions must do so again when the stores return.

import type { StoreId } from "@sampan/kv/core";
import type { ClusterFeature, SimulatedCluster } from "./feature.ts";
import { listRegions } from "./pd-regions.ts";
import { storeIdOf } from "./stores.ts";

const seedsPerFailure = 3;
const settleMsMax = 45_000;
/** By this time, the other stores have missed the keepalives of one that has failed. */
const noticedMs = 3_000;
const pollMs = 500;

export function createIdleRegions(cluster: SimulatedCluster): ClusterFeature | null {
  if (cluster.without !== null) return null;
  return {
    async check() {
      let wrong = await settle(cluster, []);
      if (cluster.random.int(seedsPerFailure) === 0) wrong ??= await failStores(cluster);
      return wrong === null ? [] : [wrong];
    },
  };
}

async function failStores(cluster: SimulatedCluster): Promise<string | null> {
  const { faults, random, stores, world } = cluster;
  const first = random.int(stores.staying.length);
  const down = stores.staying.slice(first, first + 1 + random.int(2));
  const machines = stores.machines.filter(({ name }) => down.includes(storeIdOf(name)));
  faults.add("idle-failure");
  for (const machine of machines) machine.crash(2 * settleMsMax);
  await world.env.clock.sleep(noticedMs);
  const wrong = await settle(cluster, down);
  for (const machine of machines) machine.crash(0);
  for (const machine of machines) await machine.up();
  return wrong ?? settle(cluster, []);
}

async function settle(cluster: SimulatedCluster, down: readonly StoreId[]): Promise<string | null> {
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    const wrong = await findUnsettled(cluster, down);
    if (wrong === null) return null;
    if (waitedMs >= settleMsMax) return `idle, with stores [${down.join(", ")}] down: ${wrong}`;
    await cluster.world.env.clock.sleep(pollMs);
  }
}

async function findUnsettled(
  { pd, stores }: SimulatedCluster,
  down: readonly StoreId[],
): Promise<string | null> {
  for (const id of stores.staying.filter((each) => !down.includes(each))) {
    if (!stores.hasCaughtUp(id)) return `store ${id} is not ready`;
    if (stores.countAwake(id) > 0)
      return `store ${id} keeps ${stores.countAwake(id)} regions awake`;
  }
  for (const { id, replicas } of await listRegions(pd)) {
    const voters = replicas.filter(({ role }) => role !== "learner");
    const up = voters.filter(({ store }) => !down.includes(store));
    if (2 * up.length > voters.length && up.every(({ role }) => role !== "leader"))
      return `region ${id} has a quorum and no leader`;
  }
  return null;
}
