// The loss of a whole site: its links to the other sites are cut, or its machines lose power.
// When the cluster has converged, one more site is cut off without other faults, and a client at
// another site must be able to write again in time.

import { errorMessage } from "@sampan/env";
import { between } from "../faults/outages.ts";
import type { ClusterFeature, SimulatedCluster } from "./feature.ts";
import { listRegions } from "./pd-regions.ts";
import { openProbeClient } from "./probe-client.ts";
import { type Site, siteNames, siteOf } from "./sites.ts";

const lossesMax = 2;
/** Long enough that PD replaces the site's replicas in some seeds. */
const lossMsMax = 15_000;
const failoverMsMax = 10_000;

export function createSiteLoss(cluster: SimulatedCluster): ClusterFeature | null {
  if (cluster.settings.sites === null) return null;
  return {
    start: (_client, durationMs) => planLosses(cluster, durationMs),
    check: () => checkFailover(cluster),
  };
}

function planLosses(cluster: SimulatedCluster, durationMs: number): void {
  const { faults, random, world } = cluster;
  for (let left = 1 + random.int(lossesMax); left > 0; left -= 1) {
    const site = siteNames[random.int(siteNames.length)] ?? siteNames[0];
    const atMs = random.fraction() * durationMs;
    const forMs = Math.min(random.fraction() * lossMsMax, durationMs - atMs);
    const isCut = random.int(2) === 0;
    const fault = { type: isCut ? "site-cut" : "site-blackout", of: site, atMs };
    faults.schedule(world.env, fault, () => (isCut ? cutOff : powerOff)(cluster, site, forMs));
  }
}

async function checkFailover(cluster: SimulatedCluster): Promise<readonly string[]> {
  const { operations, random, world } = cluster;
  const at = random.int(siteNames.length);
  const site = siteNames[at] ?? siteNames[0];
  if (!(await survivesLossOf(cluster, site))) return [];
  const { write } = await openProbeClient(cluster, "failover", `client-${at + 2}`);
  await write("failover/before");
  cutOff(cluster, site, 10 * failoverMsMax);
  const failure = await Promise.race([
    write("failover/after").then(() => null, errorMessage),
    world.env.clock.sleep(failoverMsMax).then(() => `no response in ${failoverMsMax} ms`),
  ]);
  operations.add("site-loss failover checked");
  return failure === null ? [] : [`a write failed after ${site} was cut off: ${failure}`];
}

/** Returns true if PD and every region have a majority outside the site. */
async function survivesLossOf({ pd }: SimulatedCluster, site: Site): Promise<boolean> {
  if (pd.hosts.length < siteNames.length) return false;
  return (await listRegions(pd)).every(({ replicas }) => {
    const voters = replicas.filter(({ role }) => role !== "learner");
    return 2 * voters.filter((each) => each.site === site).length < voters.length;
  });
}

function cutOff({ network, pd, stores, world }: SimulatedCluster, site: Site, forMs: number): void {
  const hosts = [...pd.hosts, ...stores.hosts];
  const inside = hosts.filter((host) => siteOf(host) === site);
  const outside = hosts.filter((host) => siteOf(host) !== site);
  const untilMs = world.env.clock.monotonic() + forMs;
  for (const [from, to] of between(inside, outside)) network.link(from, to).block(untilMs, true);
}

function powerOff({ pd, stores }: SimulatedCluster, site: Site, forMs: number): void {
  for (const machine of [...pd.machines, ...stores.machines]) {
    if (siteOf(machine.name) === site) machine.crash(forMs);
  }
}
