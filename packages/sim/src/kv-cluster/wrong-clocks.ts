// Once the cluster has converged, one host at a time gets a clock that is wrong by minutes, hours or
// years, and may restart with it. No TTL may change, and after the correction a dead client's lock must
// expire in its usual time. A leap of all clocks must delete no key, even on a store that missed it.

import type { RawClient } from "@sampan/kv/client";
import { createWriteBatch } from "@sampan/kv/engine/write-batch";
import { clockHistoryKey } from "@sampan/kv/store";
import { type NodeTarget, prefixOf } from "../kv-node/target.ts";
import { findDivergence } from "./convergence.ts";
import type { ClusterFeature, SimulatedCluster } from "./feature.ts";
import { openProbeClient, type ProbeClient } from "./probe-client.ts";

const seedsPerUse = 4;
const errorsMs = [10 * 60_000, 8 * 3_600_000, 365 * 86_400_000];
/** Longer than a store's pause between two sweeps for expired values. */
const wrongMs = 12_000;
/** Every store has voted and heard the result by then. */
const settleMs = 7_000;
const ttlSeconds = 400;
/** Clocks drift, and a request may wait for an election. */
const slackSeconds = 30;
const convergenceSecondsMax = 120;
const lockTtlMs = 3_000;
const lockedMsMax = 15_000;

export function createWrongClocks(cluster: SimulatedCluster): ClusterFeature | null {
  if (cluster.without !== null || cluster.random.int(seedsPerUse) > 0) return null;
  return { check: ({ target }) => stepClocks(cluster, target) };
}

async function stepClocks(cluster: SimulatedCluster, target: NodeTarget): Promise<string[]> {
  const { faults, pd, random, settings, stores, world } = cluster;
  const { clock } = world.env;
  for (const machine of [...pd.machines, ...stores.machines]) machine.setClockError(0);
  await clock.sleep(settleMs);
  const client = await openProbeClient(cluster, "clock-probe", "client-1");
  const hasTtl = settings.node.apiVersion !== "v1";
  const probeTtls = createTtlProbe(cluster, client.raw);
  if (hasTtl) await probeTtls();
  const leading = pd.machines.filter(({ name }) => pd.leader.includes(name));
  for (const machines of [stores.machines, leading]) {
    const machine = machines[random.int(Math.max(machines.length, 1))];
    const errorMs = (errorsMs[random.int(errorsMs.length)] ?? 0) * (random.int(2) === 0 ? 1 : -1);
    const restarts = random.int(2) === 0;
    if (!machine || !faults.plan(`wrong-clock of ${machine.name}, by ${errorMs} ms`)) continue;
    faults.add("wrong-clock");
    machine.setClockError(errorMs);
    if (restarts) machine.crash(0);
    await clock.sleep(wrongMs);
    if (hasTtl) await probeTtls();
    machine.setClockError(0);
  }
  if (hasTtl) await leapTogether(cluster);
  if (hasTtl) await probeTtls();
  if (hasTtl) await checkReplicas(cluster, target);
  return settings.keys === "raw" ? [] : checkLockExpiry(cluster, target, client);
}

/** During the leap, one store starts without a history of its clock, like a new or upgraded one. */
async function leapTogether({
  faults,
  pd,
  random,
  stores,
  world,
}: SimulatedCluster): Promise<void> {
  const { clock } = world.env;
  const running = stores.machines.filter(({ isWritable }) => isWritable);
  const newcomer = running[random.int(Math.max(running.length, 1))];
  const errorMs = errorsMs[random.int(errorsMs.length)] ?? 0;
  const replacesLeader = random.int(2) === 0;
  if (!newcomer || !faults.plan(`shared-leap by ${errorMs} ms, missed by ${newcomer.name}`)) return;
  faults.add("shared-leap");
  const machines = [...pd.machines, ...stores.machines];
  for (const machine of machines) machine.setClockError(errorMs);
  await clock.sleep(settleMs);
  const batch = createWriteBatch();
  batch.delete("raft", clockHistoryKey);
  await newcomer.disk.data.write(batch, { sync: true });
  newcomer.crash(0);
  if (replacesLeader) pd.machines.find(({ name }) => pd.leader.includes(name))?.crash(0);
  await clock.sleep(settleMs + wrongMs);
  for (const machine of machines) machine.setClockError(0);
  await clock.sleep(settleMs);
}

/** Each call writes a key, and checks the TTLs of all so far. */
function createTtlProbe(cluster: SimulatedCluster, raw: RawClient): () => Promise<void> {
  const { operations, problem, world } = cluster;
  const { clock } = world.env;
  const writtenMs = new Map<string, number>();
  return async () => {
    const newKey = `ttl/${writtenMs.size}`;
    await raw.put(newKey, "here", { ttlSeconds });
    writtenMs.set(newKey, clock.monotonic());
    for (const [key, atMs] of writtenMs) {
      const left = await raw.getTtl(key);
      const expected = Math.round(ttlSeconds - (clock.monotonic() - atMs) / 1_000);
      if (left === null || Math.abs(left - expected) > slackSeconds) {
        problem(`${key} has a TTL of ${left} s instead of ${expected} s`);
      }
    }
    operations.add("wrong-clock TTLs checked");
  };
}

/** A key that only a follower has deleted shows as a difference between the replicas. */
async function checkReplicas(
  { problem, stores, world }: SimulatedCluster,
  { cluster }: NodeTarget,
): Promise<void> {
  const expected = { safePoint: await cluster.safePoint(), replicas: null };
  for (let seconds = 1; ; seconds += 1) {
    await world.env.clock.sleep(1_000);
    const wrong = await findDivergence({ engines: await stores.copyData(), ...expected });
    if (wrong === null) return;
    if (seconds === convergenceSecondsMax) return problem(`after a wrong clock: ${wrong}`);
  }
}

async function checkLockExpiry(
  { operations, settings, world }: SimulatedCluster,
  { cluster }: NodeTarget,
  client: ProbeClient,
): Promise<string[]> {
  const name = "abandoned";
  const key = Buffer.concat([
    prefixOf(settings.node.apiVersion, "transactional"),
    Buffer.from(name),
  ]);
  const lock = {
    primaryLock: key,
    startVersion: await cluster.timestamp(),
    lockTtl: BigInt(lockTtlMs),
  };
  const { answer } = await cluster.inRegion(key, false, (context) =>
    cluster.tikv.KvPrewrite({ ...lock, context, mutations: [{ key, value: key }] }),
  );
  if (answer.errors.length > 0) return ["a key cannot be locked after the clocks were corrected"];
  const hasExpired = await Promise.race([
    client.write(name).then(() => true),
    world.env.clock.sleep(lockedMsMax).then(() => false),
  ]);
  operations.add("wrong-clock lock checked");
  return hasExpired ? [] : [`a lock with a TTL of ${lockTtlMs} ms was held for ${lockedMsMax} ms`];
}
