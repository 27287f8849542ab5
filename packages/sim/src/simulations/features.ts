// The features meet: two sites with replication, a proxy cache, agents, retention, immutable tags,
// signatures, garbage collection and undo. An image that the rules say to keep can be pulled, with its
// signatures, and every entry of a recycle bin can be restored.
//
// A run has several days. In the morning, users work and faults happen while the scheduled jobs run. In
// the evening the jobs run again, and then the checker. In between, all processes are suspended.
// After the last day, two tiers of mirrors serve while users create projects.

import { assert, type Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import { Count } from "../count.ts";
import { diskErrorLines } from "../faults/disk-errors.ts";
import { Checker } from "../features/checker.ts";
import { Deletions } from "../features/deletions.ts";
import { Images } from "../features/images.ts";
import { installSite } from "../features/install.ts";
import { Tiers } from "../features/mirrors/tiers.ts";
import { MirrorWorkload } from "../features/mirrors/workload.ts";
import { Model } from "../features/model.ts";
import { plantedFaults } from "../features/planted.ts";
import { pulledRepository, repositories, siteNames, trashRetentionMs } from "../features/rules.ts";
import { Topology, type TopologyParts } from "../features/topology.ts";
import { BinChecks, type UndoParts } from "../features/undo/checks.ts";
import { QuotaWorkload } from "../features/undo/quota.ts";
import { UndoWorkload } from "../features/undo/workload.ts";
import { Workload } from "../features/workload.ts";
import { installRegistry } from "../registry-life.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";

export const features: Simulation = {
  name: "features",
  summary: "replication, caches, mirrors, agents, retention, immutability, signatures, GC and undo",
  checks: Object.fromEntries(
    Object.entries(plantedFaults).map(([name, { effect }]) => [name, effect]),
  ),
  prepare: async (without) => {
    const planted = plantedFaults[without ?? ""] ?? null;
    const installed = {
      build: await installSite("build"),
      production: await installSite("production"),
    };
    const empty = await installRegistry();
    return (world, faults) => run(world, { installed, faults, planted }, empty);
  },
};

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const days = 4;
const workMs = 6_000;
/** After this pause, retention, garbage collection and the reports of the caches are all due. */
const afternoonMs = 10 * minuteMs;
/** The time that they get before the check. */
const eveningMs = 3_000;
/** Garbage collection waits for the grace period between its phases, so it needs more pauses. */
const collectionPhases = 2;
const collectionPhaseMs = 1_000;
const emptyingPhasesMax = 12;
/** A registry keeps the uploads that a crash interrupted, in case it has lost their commit. */
const crashRemainsKeptMs = 30 * 24 * hourMs;
/** One night is shorter than the rule about pulls, and two are longer. */
const nightMsMin = 13 * hourMs;
const nightMsMax = 21 * hourMs;

async function run(
  world: SimulatedWorld,
  parts: Omit<TopologyParts, "problem">,
  empty: MemoryEngine,
): Promise<SimulationReport> {
  const { env } = world;
  const { clock, random } = env;
  const operations = new Count();
  const problems: string[] = [];
  const problem = (text: string): void => {
    env.log.info("problem", { text });
    problems.push(text);
  };
  const topology = new Topology(world, { ...parts, problem });
  const images = new Images(random);
  const teams = repositories.map((repository) => {
    const model = new Model(clock, repository);
    const workload = new Workload(env, { model, images, topology, operations });
    return { repository, workload, checker: new Checker({ clock, model, operations, problem }) };
  });
  const deployed = teams.find(({ repository }) => repository === pulledRepository);
  assert(deployed !== undefined, "one repository has deployments");
  const deletions = Object.values(topology.sites).map((site) => new Deletions(site));
  const undoParts = { images, topology, operations, problem };
  const undo = new UndoWorkload(env, undoParts);
  const quota = new QuotaWorkload(env, undoParts);
  const { direct, routes } = topology;
  const collect = async (phases: number): Promise<void> => {
    for (let phase = 0; phase < phases; phase += 1) {
      await topology.suspend(afternoonMs);
      await clock.sleep(collectionPhaseMs);
    }
  };

  world.expectError(diskErrorLines);
  topology.start();
  for (let day = 1; day <= days && problems.length === 0; day += 1) {
    if (day > 1) await topology.suspend(drawNightMs(env));
    env.log.info("morning", { day });
    const working = teams.map(({ workload }) => workload.work(workMs));
    working.push(quota.work(workMs));
    await Promise.all([topology.injectFaults(workMs), undo.work(workMs), ...working]);
    await Promise.all(teams.map(({ checker }) => checker.awaitArrivals(direct.production)));
    if (problems.length > 0) break;
    await deployed.workload.redeploy();
    for (const each of deletions) await each.listBlobs();

    await topology.suspend(afternoonMs);
    env.log.info("evening", { day });
    await clock.sleep(eveningMs);
    deployed.workload.countCachedPulls();
    const sites = Object.values(direct);
    await Promise.all(teams.flatMap(({ checker }) => sites.map((site) => checker.inspect(site))));
    await undo.inspect();
  }
  if (problems.length === 0) {
    await collect(collectionPhases);
    // By chance, the users may have pushed nothing that the rules allow to delete.
    const idle = await Promise.all(deletions.map((each) => each.report(new Count())));
    if (idle.flat().length > 0) {
      for (const { workload } of teams) await workload.pushSurplus();
      for (const { checker } of teams) await checker.awaitArrivals(direct.production);
      for (const each of deletions) await each.listBlobs();
      await collect(3 * collectionPhases);
    }
    await deployed.checker.pull(routes, random);
    for (const each of deletions) problems.push(...(await each.report(operations)));
  }
  if (problems.length === 0) await checkBins(env, undoParts, undo);
  if (problems.length === 0) {
    const tiers = new Tiers(world, { ...parts, installed: empty, problem });
    await new MirrorWorkload(env, { tiers, images, operations, problem }).run();
  }
  return { operations: operations.tally, problems };
}

/** Restores everything, and then deletes everything. The bins are purged, or left to expire. */
async function checkBins(env: Env, parts: UndoParts, undo: UndoWorkload): Promise<void> {
  const { clock, random } = env;
  const { topology, operations, problem } = parts;
  // Production is first, because replication would bring it what the other site restores.
  const sites = siteNames.toReversed().map((site) => new BinChecks(env, parts, site));
  for (const site of sites) await site.removeRules();
  await clock.sleep(collectionPhaseMs);
  for (const site of sites) await site.restoreAll();
  await undo.inspect();
  await clock.sleep(eveningMs);
  for (const site of sites.toReversed()) await site.deleteAll();
  const emptiedBy = random.int(2) === 0 ? "purge" : "expiry";
  await clock.sleep(collectionPhaseMs);
  if (emptiedBy === "expiry") await topology.suspend(trashRetentionMs);
  else for (const site of sites) await site.purgeAll();
  for (let phase = 1; ; phase += 1) {
    await topology.suspend(hourMs);
    await clock.sleep(collectionPhaseMs);
    const remains = (await Promise.all(sites.map((site) => site.findRemains()))).flat();
    if (remains.length === 0) return operations.add(`no bytes left after ${emptiedBy}`);
    if (phase < emptyingPhasesMax) continue;
    // Only bytes without a record may stay longer.
    const hasRecords = (await Promise.all(sites.map((site) => site.hasRecords()))).includes(true);
    if (hasRecords || phase === 2 * emptyingPhasesMax) return problem(remains.join("; "));
    if (phase === emptyingPhasesMax) await topology.suspend(crashRemainsKeptMs);
  }
}

/** Half of the nights end so that the next minute, and with it the jobs, begins while the users work. */
function drawNightMs({ clock, random }: Env): number {
  const nightMs = nightMsMin + random.int(nightMsMax - nightMsMin);
  if (random.int(2) === 0) return nightMs;
  return nightMs - ((clock.now() + nightMs) % minuteMs) - random.int(workMs);
}
