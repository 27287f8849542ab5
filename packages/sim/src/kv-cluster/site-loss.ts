// The loss of a whole site: its links to the other sites are cut, or its machines lose power.

import { between } from "../faults/outages.ts";
import type { ClusterFeature, SimulatedCluster } from "./feature.ts";
import { type Site, siteNames, siteOf } from "./sites.ts";

const lossesMax = 2;
/** Long enough that PD replaces the site's replicas in some seeds. */
const lossMsMax = 15_000;

export function createSiteLoss(cluster: SimulatedCluster): ClusterFeature | null {
  if (cluster.settings.sites === null) return null;
  return { start: (_client, durationMs) => planLosses(cluster, durationMs) };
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
