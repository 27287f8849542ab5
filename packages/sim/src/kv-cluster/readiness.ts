// Every store must become ready after the faults. In some seeds, the stores of the converged cluster
// then restart in turn, as in an upgrade, while no client wakes their regions.

import type { ClusterFeature, SimulatedCluster } from "./feature.ts";
import { storeIdOf } from "./stores.ts";

const seedsPerRestart = 4;
/** Each store wakes its regions to catch up. The next returns when they hibernate, about 3 s later. */
const downMs = { min: 2_600, spread: 500 };
/** Other stores crash while the regions hibernate, and return before their keepalives are missed. */
const crash = { oneIn: 3, afterMs: 4_000, downMsMax: 700 };
const readyMsMax = 60_000;
const pollMs = 20;

export function createReadiness(cluster: SimulatedCluster): ClusterFeature | null {
  const { random, stores, without } = cluster;
  if (without !== null) return null;
  return {
    async findDivergence() {
      const id = stores.staying.find((each) => !stores.hasCaughtUp(each));
      return id === undefined ? null : `store ${id} is not ready`;
    },
    check: async () => (random.int(seedsPerRestart) === 0 ? restartStores(cluster) : []),
  };
}

async function restartStores(cluster: SimulatedCluster): Promise<readonly string[]> {
  const { faults, random, stores, world } = cluster;
  const { clock } = world.env;
  for (const machine of stores.machines) {
    const id = storeIdOf(machine.name);
    if (!stores.staying.includes(id)) continue;
    faults.add("rolling-restart");
    if (random.int(crash.oneIn) === 0) {
      await clock.sleep(crash.afterMs);
      machine.crash(random.int(crash.downMsMax));
    } else await machine.restart(downMs.min + random.int(downMs.spread));
    for (let waitedMs = 0; !stores.hasCaughtUp(id); waitedMs += pollMs) {
      if (waitedMs >= readyMsMax)
        return [`store ${id} is not ready ${waitedMs} ms after a restart`];
      await clock.sleep(pollMs);
    }
  }
  return [];
}
