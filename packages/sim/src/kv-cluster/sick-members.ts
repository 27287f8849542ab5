// Members that half die. While the other faults run, disks hang, become very slow or fill up, CPUs
// are throttled, and stores lose PD. When the cluster has converged, the leader of a region or of PD
// gets one such fault or a one-way partition, and keeps it. Reads and writes must resume in time.

import { errorMessage } from "@sampan/env";
import { isSlowScore } from "@sampan/kv/store";
import type { Direction } from "../faults/outages.ts";
import type { Machine } from "../machine.ts";
import type { DualEngineDisk } from "./dual-engine-disk.ts";
import type { ClusterFeature, SimulatedCluster } from "./feature.ts";
import { type ListedRegion, listRegions } from "./pd-regions.ts";
import { openProbeClient, type ProbeClient } from "./probe-client.ts";
import { storeIdOf } from "./stores.ts";

type Member = Machine<DualEngineDisk>;

/** Injects a fault, and returns the function that ends it. A cut link heals by itself after `forMs`. */
type Sicken = (cluster: SimulatedCluster, member: Member, forMs: number) => () => void;

const resumeMsMax = 15_000;
/** A write in a healthy cluster takes less than this, even between sites. */
const writeMsMax = 3_000;
const stallsMax = 2;
const stallMsMax = 12_000;
/** Two stores that are full at once make a quorum need one of them. */
const fillsMax = 2;
/** A new leader may send a full follower entries for a moment, so one write may not leave it behind. */
const leaveBehindTries = 3;
const leaveBehindMs = 2_000;
/** Long enough for regions to hibernate. */
const idleMs = 4_000;
/** Longer than the first few probations of a slow disk. */
const probationMs = 30_000;
const pollMs = 500;
/** A throttled process runs for this share of each period, as under a cgroup's CPU limit. */
const cpuShare = 0.1;
const cpuPeriodMs = 100;
const clientHost = "client-2";

const diskStalls = {
  "hung-disk": ({ random }, { disk }) => disk.stall(Number.POSITIVE_INFINITY, random),
  "very-slow-disk": ({ random }, { disk }) => disk.stall(1_500 + random.int(3_000), random),
} satisfies Record<string, Sicken>;

const slowCpus = {
  "slow-cpu": (cluster, member) => throttle(cluster, [member]),
  "slow-cpu-on-all-stores": (cluster) => throttle(cluster, cluster.stores.machines),
} satisfies Record<string, Sicken>;

/** A leader with one of these may serve from memory for a while, but must not stay. */
const hiddenFaults = {
  "hung-reads": (_, { disk }) => disk.stallReads(Number.POSITIVE_INFINITY),
  "slow-reads": ({ random }, { disk }) => disk.stallReads(4_000 + random.int(1_000)),
  "cut-from-pd": (cluster, { name }, forMs) => {
    return cut(
      cluster,
      cluster.pd.hosts.flatMap((pd): Direction[] => [
        [name, pd],
        [pd, name],
      ]),
      forMs,
    );
  },
  "cut-from-pd-one-way": (cluster, { name }, forMs) => {
    const isMute = cluster.random.int(2) === 0;
    return cut(
      cluster,
      cluster.pd.hosts.map((pd) => (isMute ? [name, pd] : [pd, name])),
      forMs,
    );
  },
} satisfies Record<string, Sicken>;

const sicknesses: Readonly<Record<string, Sicken>> = {
  ...diskStalls,
  "slow-cpu": slowCpus["slow-cpu"],
  "no-space-error": (_, member) => {
    member.disk.failNextWrite("disk-full");
    return () => member.crash(0);
  },
  deaf: (cluster, { name }) => cutOneWay(cluster, name, (other) => [other, name]),
  mute: (cluster, { name }) => cutOneWay(cluster, name, (other) => [name, other]),
};

/** Only a store keeps a reserve, and so notices a full disk before a write fails. */
const diskFills = {
  "full-disk": ({ space }, { name }) => space.fill(storeIdOf(name)),
} satisfies Record<string, Sicken>;

const storeSicknesses: Readonly<Record<string, Sicken>> = {
  ...sicknesses,
  ...diskFills,
  ...slowCpus,
  ...hiddenFaults,
};

export function createSickMembers(cluster: SimulatedCluster): ClusterFeature {
  return {
    start: (_client, durationMs) => planSicknesses(cluster, durationMs),
    check: () => checkLiveness(cluster),
  };
}

function planSicknesses(cluster: SimulatedCluster, durationMs: number): void {
  const { faults, pd, random, stores, world } = cluster;
  const plan = (members: readonly Member[], choices: Readonly<Record<string, Sicken>>) => {
    const member = pick(cluster, members);
    const [type, sicken] = pick(cluster, Object.entries(choices));
    const atMs = random.fraction() * durationMs;
    const forMs = Math.min(random.fraction() * stallMsMax, durationMs - atMs);
    faults.schedule(world.env, { type, of: member.name, atMs }, () => {
      world.env.clock.timer(forMs, sicken(cluster, member, forMs));
    });
  };
  const members = [...pd.machines, ...stores.machines];
  for (let left = random.int(stallsMax + 1); left > 0; left -= 1) plan(members, diskStalls);
  for (let left = random.int(fillsMax + 1); left > 0; left -= 1) plan(stores.machines, diskFills);
  for (let left = random.int(stallsMax + 1); left > 0; left -= 1)
    plan(stores.machines, hiddenFaults);
  if (random.int(2) === 0) plan(members, slowCpus);
}

async function checkLiveness(cluster: SimulatedCluster): Promise<readonly string[]> {
  const { faults, operations, pd, random, settings, world } = cluster;
  const { clock, log } = world.env;
  await untilDisksAreFast(cluster);
  const probe = await openProbeClient(cluster, "liveness", clientHost);
  await probe.write("liveness");
  if (random.int(2) === 0) await clock.sleep(idleMs);
  // Only a store with a stalled disk can show that the step-down is missing.
  const needsStall = cluster.without === "step-down";
  const isPd = !needsStall && pd.hosts.length > 1 && random.int(3) === 0;
  const member = isPd
    ? pd.machines.find(({ name }) => pd.leader.startsWith(`${name}:`))
    : await findLeader(cluster, probe.regionKeyOf("liveness"));
  if (member === undefined) return [];
  const choices = needsStall ? diskStalls : isPd ? sicknesses : storeSicknesses;
  const [type, sicken] = pick(cluster, Object.entries<Sicken>(choices));
  faults.add(type);
  log.info("fault", { type, of: member.name });
  const heal = sicken(cluster, member, resumeMsMax);
  const use = (key: string) => Promise.all([probe.read("liveness"), probe.write(key)]);
  // The first write meets the fault, so it may fail, but it must end. The second shows that writes
  // are as fast as before, also once PD has used up the timestamps that it had reserved.
  const first = use("liveness/first").catch(errorMessage);
  await clock.sleep(resumeMsMax - writeMsMax);
  const second = use("liveness").then(() => null, errorMessage);
  const failure = await Promise.race([
    first.then(() => second),
    clock.sleep(writeMsMax).then(() => `no response within ${resumeMsMax} ms`),
  ]);
  operations.add("liveness checked");
  if (failure !== null)
    return [`requests did not resume while ${member.name} had the fault ${type}: ${failure}`];
  if (type in hiddenFaults && (await findLeader(cluster, probe.regionKeyOf("liveness"))) === member)
    return [`${member.name} still leads, although it has the fault ${type}`];
  if (type === "slow-reads" && (await endsProbation(cluster, member)))
    return [`${member.name} accepts leaders again, although its reads are still slow`];
  if (type === "full-disk" && !(await isLeftBehind(cluster, probe, member)))
    return [`${member.name} is full, but its leader does not leave it behind`];
  heal();
  // The check for the loss of a site comes next.
  if (settings.sites === null) return [];
  await member.up();
  await clock.sleep(idleMs);
  await untilDisksAreFast(cluster);
  return [];
}

async function endsProbation({ pd, world }: SimulatedCluster, { name }: Member): Promise<boolean> {
  let wasSlow = false;
  for (let waitedMs = 0; waitedMs < probationMs; waitedMs += pollMs) {
    await world.env.clock.sleep(pollMs);
    const page = await pd.callApi({ method: "GET", path: `/pd/api/v1/store/${storeIdOf(name)}` });
    const isSlow = isSlowScore(JSON.parse(page).status.slow_score ?? 0);
    if (wasSlow && !isSlow) return true;
    wasSlow = isSlow;
  }
  return false;
}

/** Returns true if the probe's writes pass the full store by, or PD has moved its replica away. */
async function isLeftBehind(cluster: SimulatedCluster, probe: ProbeClient, { name }: Member) {
  const store = storeIdOf(name);
  for (let tries = 0; tries < leaveBehindTries; tries += 1) {
    await cluster.world.env.clock.sleep(leaveBehindMs);
    const region = await findRegion(cluster, probe.regionKeyOf("liveness"));
    if (region?.replicas.every((replica) => replica.store !== store)) return true;
    if (region !== undefined && cluster.space.isLeftBehind(store, region.id)) return true;
    await probe.write("liveness");
  }
  return false;
}

async function findRegion(
  { pd }: SimulatedCluster,
  key: Uint8Array,
): Promise<ListedRegion | undefined> {
  return (await listRegions(pd)).findLast(({ startKey }) => startKey.compare(key) <= 0);
}

/** Returns the store that leads the key's region, unless the region needs it for its majority. */
async function findLeader(cluster: SimulatedCluster, key: Uint8Array) {
  const region = await findRegion(cluster, key);
  const voters = region?.replicas.filter(({ role }) => role !== "learner") ?? [];
  const leader = voters.length < 3 ? undefined : voters.find(({ role }) => role === "leader");
  return cluster.stores.machines.find(({ name }) => name === `store-${leader?.store}`);
}

async function untilDisksAreFast({ pd, world }: SimulatedCluster): Promise<void> {
  const read = async (page: string) =>
    JSON.parse(await pd.callApi({ method: "GET", path: `/pd/api/v1/${page}` }));
  for (; ; await world.env.clock.sleep(pollMs)) {
    const { stores }: { stores: readonly { status: object }[] } = await read("stores");
    const all: readonly { slow_score?: number }[] = [
      ...stores.map(({ status }) => status),
      ...(await read("health")),
    ];
    if (!all.some(({ slow_score = 0 }) => isSlowScore(slow_score))) return;
  }
}

/** Cuts one direction between a member and all others, and in half of the cases the client. */
function cutOneWay(
  cluster: SimulatedCluster,
  member: string,
  direction: (other: string) => Direction,
): () => void {
  const { pd, random, stores } = cluster;
  const hosts = [...pd.hosts, ...stores.hosts, ...(random.int(2) === 0 ? [clientHost] : [])];
  return cut(cluster, hosts.filter((other) => other !== member).map(direction), resumeMsMax);
}

function cut(
  { network, world }: SimulatedCluster,
  directions: readonly Direction[],
  forMs: number,
): () => void {
  const untilMs = world.env.clock.monotonic() + forMs;
  for (const direction of directions) network.link(...direction).block(untilMs, true);
  return () => undefined;
}

/** Each member has its own phase, so that a message may wait at both ends. */
function throttle({ random, world }: SimulatedCluster, members: readonly Member[]): () => void {
  const { clock } = world.env;
  let isOver = false;
  for (const member of members) {
    const pause = (): void => {
      if (isOver) return;
      member.pause((1 - cpuShare) * cpuPeriodMs);
      clock.timer(cpuPeriodMs, pause);
    };
    clock.timer(random.fraction() * cpuPeriodMs, pause);
  }
  return () => {
    isOver = true;
  };
}

function pick<Item>({ random }: SimulatedCluster, items: readonly Item[]): Item {
  return items[random.int(items.length)] as Item;
}
