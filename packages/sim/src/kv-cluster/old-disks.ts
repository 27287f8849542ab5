// A PD member of the converged cluster returns to a copy of its disk. It thereby forgets a commit that
// only the leader shares, while the leader is down. The commit must survive, and PD must serve again.

import type { ClusterFeature, SimulatedCluster } from "./feature.ts";

const seedsPerRestore = 3;
/** By this time, the other members have stored a later generation than the copy's. */
const copyAgeMs = 5_000;
const leaderDownMs = { min: 5_000, spread: 15_000 };
const laggardDownMsMax = 60_000;
/** The stores need this long to find PD again, which the next checks rely on. */
const settleMs = 10_000;

export function createOldDisks(cluster: SimulatedCluster): ClusterFeature | null {
  const { pd, random, without } = cluster;
  if (without !== null || pd.hosts.length < 3 || random.int(seedsPerRestore) > 0) return null;
  return { check: () => restoreMember(cluster) };
}

async function restoreMember(cluster: SimulatedCluster): Promise<readonly string[]> {
  const { faults, pd, random, world } = cluster;
  const { clock } = world.env;
  // An earlier check may have left a member behind.
  while (!(await pd.haveCaughtUp())) await clock.sleep(copyAgeMs);
  const leader = pd.machines.find(({ name }) => pd.leader.startsWith(`${name}:`));
  const [restored, laggard] = pd.machines.filter((each) => each !== leader);
  if (leader === undefined || restored === undefined || laggard === undefined) return [];
  faults.add("old-disk");
  const copy = await restored.disk.copy();
  await clock.sleep(copyAgeMs);
  laggard.crash(laggardDownMsMax);
  const rule = {
    id: "old-disk",
    labels: [{ key: "written", value: "once" }],
    rule_type: "key-range",
    data: [{ start_key: "", end_key: "" }],
  };
  const path = "/pd/api/v1/config/region-label/rule";
  await pd.callApi({ method: "POST", path, body: JSON.stringify(rule) });
  leader.crash(leaderDownMs.min + random.int(leaderDownMs.spread));
  restored.crash(0, copy);
  laggard.crash(0);
  const rules = await pd.callApi({ method: "GET", path: `${path}s` });
  if (!rules.includes(rule.id)) return [`PD lost a commit when ${restored.name} got an old disk`];
  await clock.sleep(settleMs);
  return (await pd.haveCaughtUp())
    ? []
    : [`PD has not caught up after ${restored.name} got an old disk`];
}
