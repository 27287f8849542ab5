// Restarts the stores of the converged cluster in turn, as an upgrade does. Each must become ready,
// although no client wakes its regions.

import type { ClusterFeature, SimulatedCluster } from "./feature.ts";

const seedsPerUse = 4;
/** Each store wakes its regions to catch up. The next returns at about the time that they hibernate. */
const downMs = { min: 2_600, spread: 500 };
const readyMsMax = 60_000;

export function createRollingRestart(cluster: SimulatedCluster): ClusterFeature | null {
  if (cluster.without !== null || cluster.random.int(seedsPerUse) > 0) return null;
  return { check: () => restartStores(cluster) };
}

async function restartStores(cluster: SimulatedCluster): Promise<readonly string[]> {
  const { faults, random, stores, world } = cluster;
  for (const id of stores.staying) {
    faults.add("rolling-restart");
    const isReady = await Promise.race([
      stores.restart(id, downMs.min + random.int(downMs.spread)).then(() => true),
      world.env.clock.sleep(readyMsMax).then(() => false),
    ]);
    if (!isReady) return [`store ${id} is not ready ${readyMsMax / 1_000} s after a restart`];
  }
  return [];
}
