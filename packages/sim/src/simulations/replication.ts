// Three registries replicate to each other with event-based policies, while users write tags and the
// sites crash, lose their links, purge their event logs and disagree about the time. When the faults
// stop, the traffic must stop too, with equal tags everywhere.

import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import { createMirrorPolicies } from "@sampan/registry/replication/testing";
import { diskErrorLines } from "../faults/disk-errors.ts";
import type { Faults } from "../faults/faults.ts";
import { type PlannedFault, planFaults } from "../faults/plan.ts";
import { installRegistry } from "../registry-life.ts";
import { Network } from "../replication/network.ts";
import { Site } from "../replication/site.ts";
import { Tags } from "../replication/tags.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";

/** For each site, the sites that it pushes to. Users write at the first `writers` sites. */
const topologies = [
  { name: "chain", writers: 1, peers: [[1], [2], []] },
  { name: "two-way", writers: 3, peers: [[1], [0, 2], [1]] },
  {
    name: "mesh",
    writers: 3,
    peers: [
      [1, 2],
      [0, 2],
      [0, 1],
    ],
  },
] as const;

export const replication: Simulation = {
  name: "replication",
  summary: "three sites in a chain, two-way or a mesh, under outages and crashes",
  checks: { queue: "the cursor advances before the copy is done or stored" },
  prepare: async (without) => {
    const installed: MemoryEngine[] = [];
    for (const policies of [0, 1, 2]) {
      installed.push(await installRegistry((store) => createMirrorPolicies(store, policies)));
    }
    return (world, faults) => run(world, faults, { installed, losesQueue: without !== null });
  },
};

interface Prepared {
  /** The initial stores, by their number of policies. */
  readonly installed: readonly MemoryEngine[];
  readonly losesQueue: boolean;
}

/** Together the jumps stay below the hour by which a tag version may be ahead. */
const clockJumpMsMax = 120_000;
/** Longer than any pause between an event and the first request that it causes. */
const quietMs = 45_000;
const settleMsMax = 30 * 60_000;

async function run(
  world: SimulatedWorld,
  faults: Faults,
  { installed, losesQueue }: Prepared,
): Promise<SimulationReport> {
  const { env } = world;
  const { clock, random } = env;
  const problems = new Set<string>();
  const problem = (text: string): void => {
    if (!problems.has(text)) env.log.info("problem", { text });
    problems.add(text);
  };
  const topology = topologies[world.seed % topologies.length] ?? topologies[0];
  const network = new Network(env, (site) => tags.inspect(site));
  const sites: Site[] = topology.peers.map((peers: readonly number[], index) => {
    const name = `site-${index + 1}`;
    return new Site(world, {
      name,
      installed: installed[peers.length] as MemoryEngine,
      policies: peers.length,
      losesQueue,
      faults,
      problem,
      connect: (own) =>
        network.connect(
          own,
          name,
          sites.filter((_, at) => peers.includes(at)),
        ),
    });
  });
  const writers = sites.slice(0, topology.writers);
  const tags = new Tags(env, writers, problem);
  tags.operations.add(`topology ${topology.name}`);

  const durationMs = 15_000 + random.int(25_000);
  world.expectError(diskErrorLines);
  network.planOutages(
    faults,
    sites.map(({ name }) => name),
    durationMs,
  );
  let isOver = false;
  for (const site of sites) {
    site.machine.start();
    for (const fault of planSiteFaults(world, durationMs)) site.machine.apply(fault);
    if (random.int(2) === 0) continue;
    const purge = { type: "purge", of: site.name, atMs: random.fraction() * durationMs };
    faults.schedule(env, purge, () => site.purge());
  }
  const pauseMsMax = (2 * writers.length * durationMs) / (15 + random.int(25));
  const users = writers.map(async (site) => {
    while (!isOver) {
      await tags.write(site);
      await tags.inspect(site);
      // Bursts change a tag while it is being copied.
      await clock.sleep(random.fraction() * (random.int(3) === 0 ? 300 : pauseMsMax));
    }
  });
  await clock.sleep(durationMs);
  isOver = true;
  for (const site of sites) site.calm();
  network.calm();
  await Promise.all([...users, ...sites.map(({ machine }) => machine.up())]);

  const settle = async (): Promise<void> => {
    if (await awaitQuiet(world, network, sites)) await tags.checkSettled(sites);
    else problem(`replication still has work ${settleMsMax / 60_000} minutes after the last fault`);
  };
  await settle();
  if (problems.size === 0) {
    await tags.writeLast(writers[random.int(writers.length)] as Site);
    await settle();
  }
  if (problems.size === 0 && writers.length > 1) {
    await pushApart(world, { network, tags, writers }, settle);
  }
  return { operations: tags.operations.tally, problems: [...problems] };
}

/** Sites with different clocks push one tag while they are cut off. The last push must win. */
async function pushApart(
  { env: { clock, random } }: SimulatedWorld,
  { network, tags, writers }: { network: Network; tags: Tags; writers: readonly Site[] },
  settle: () => Promise<void>,
): Promise<void> {
  const first = random.int(writers.length);
  const order = [...writers.slice(first), ...writers.slice(0, first)];
  const errorsMinutes = [-20, -20, 15, 15, 30];
  for (const { machine } of order) {
    const [minutes = 0] = errorsMinutes.splice(random.int(errorsMinutes.length), 1);
    machine.setClockError(minutes * 60_000);
  }
  network.isCut = true;
  const last = order.pop() as Site;
  for (const site of order.slice(random.int(2))) {
    await clock.sleep(3_000);
    await tags.writeLast(site);
    if (random.int(4) === 0) await tags.deleteLast(site);
  }
  await clock.sleep(3_000);
  await tags.writeLast(last);
  network.isCut = false;
  await settle();
}

function planSiteFaults({ env: { random } }: SimulatedWorld, durationMs: number): PlannedFault[] {
  const skewMs = random.int(2) === 0 ? random.int(2 * clockJumpMsMax) - clockJumpMsMax : 0;
  const skew: PlannedFault = { atMs: 0, fault: { type: "clock-jump", byMs: skewMs } };
  const planned = planFaults(random, durationMs).map(({ atMs, fault }) => {
    if (fault.type !== "clock-jump") return { atMs, fault };
    const byMs = Math.max(-clockJumpMsMax, Math.min(clockJumpMsMax, fault.byMs));
    return { atMs, fault: { ...fault, byMs } };
  });
  return skewMs === 0 ? planned : [skew, ...planned];
}

/** Waits for `quietMs` without a request, after which every queue is empty. Returns false on timeout. */
async function awaitQuiet(
  world: SimulatedWorld,
  network: Network,
  sites: readonly Site[],
): Promise<boolean> {
  const deadlineMs = world.nowMs() + settleMsMax;
  let seen = { requests: network.requests, atMs: world.nowMs() };
  while (world.nowMs() < deadlineMs) {
    await world.env.clock.sleep(1_000);
    if (network.requests !== seen.requests)
      seen = { requests: network.requests, atMs: world.nowMs() };
    if (world.nowMs() - seen.atMs < quietMs) continue;
    const areEmpty = await Promise.all(sites.map((site) => site.hasEmptyQueues()));
    if (areEmpty.every(Boolean)) return true;
  }
  return false;
}
